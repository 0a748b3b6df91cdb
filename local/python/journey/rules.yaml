# The rules of the journey's repository. JOB_ISSUER becomes the address of the jobs' issuer.
# The rules of docs/guides/SERVICE.md are added at the end.
readers: ["group:auditors"]
rules:
  - name: billing
    actions: [grant]
    targets: [billing-db]
    callers: [everyone]
    roles: [reader]
    longest: 8h
    approvers: [bob@example.com]
  - name: incident
    actions: [change]
    targets: [default]
    subjects: ["*"]
    paths: [apps/shop.yaml, apps/eu/, apps/europe/]
    callers: [operators]
    hold: true
  - name: deploy-shop
    actions: [change]
    targets: [default]
    subjects: ["apps/shop.yaml:*"]
    paths: [apps/shop.yaml]
    callers:
      - claims: { iss: "JOB_ISSUER", repository: acme/shop }
  - name: promote
    actions: [change]
    targets: [default]
    subjects: ["*"]
    paths: [apps/staging/, apps/prod/]
    callers: [everyone]
    approvers: [bob@example.com]
  - name: vault-operators
    actions: [change]
    targets: [default]
    subjects: ["*"]
    paths: ["apps/vault*"]
    callers: [operators]
  - name: vault
    actions: [change]
    targets: [default]
    subjects: ["*"]
    paths: ["apps/vault*"]
    callers: [everyone]
    approvers: [bob@example.com]
