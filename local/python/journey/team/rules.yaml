# The rules that page_steps.py commits in place of the first rules.
rules:
  - name: billing
    actions: [grant]
    targets: [billing-db]
    callers: [everyone]
    roles: [reader, writer]
    longest: 30d
    approvers: [bob@example.com, olga@example.com]
  - name: billing-emergency
    actions: [grant]
    targets: [billing-db]
    callers: ["person:ann@example.com"]
    roles: [admin]
    longest: 1h
    approvers: [bob@example.com, olga@example.com]
    break_glass: true
  - name: wiki
    actions: [grant]
    targets: [wiki, a_wiki_whose_name_is_much_longer_than_the_screen_of_a_telephone_is_wide]
    callers: [everyone]
    roles: [editor]
    attributes: { desk: ["*"] }
  - name: deploy-keys
    actions: [grant]
    targets: [deploy-keys]
    callers: [operators]
    subjects: ["*"]
    roles: [user]
    approvers: [bob@example.com]
  - name: production
    actions: [grant]
    targets: [prod-root]
    callers: [operators]
    roles: [admin]
    longest: 8h
    approvers: [bob@example.com]
  - name: payroll
    actions: [grant]
    targets: [payroll]
    callers: [operators]
    subjects: ["*"]
    roles: [reader, admin]
    approvers: [bob@example.com]
    approvals: 0
    review_every: 90d
  - name: lab-members
    actions: [grant]
    targets: [lab]
    callers: [operators]
    subjects: ["*"]
    roles: [writer]
  - name: lab
    actions: [grant]
    targets: [lab]
    callers: ["person:cy@example.com"]
    roles: [admin]
    longest: 8h
    approvers: [bob@example.com]
  - name: deploy
    actions: [change]
    callers: [operators]
    paths: [apps/]
  - name: give-back
    actions: [revoke]
    targets: ["*"]
    callers: [everyone]
