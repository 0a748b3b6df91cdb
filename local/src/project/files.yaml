# The files that the README, DEVELOP.md and the samples in events/ need, by their paths.

muster-rules.yaml: |
  rules:
    - name: operators
      actions: [grant, revoke, change]
      targets: ["*"]
      callers: [operators]
      subjects: ["*"]
      roles: ["*"]
      paths: [access/, apps/, teams/]
      hold: true
    - name: payroll
      actions: [grant]
      targets: [payroll]
      callers: [everyone]
      roles: ["*"]
      approvers: [developer@localhost]
      review_every: 1s  # so that a review is always due
    - name: billing
      actions: [grant]
      targets: [billing-db]
      callers: ["caller:*"]
      subjects: ["*"]
      roles: [reader]

access/core.yaml: |
  members:
    - dora@example.com

apps/shop.yaml: |
  image:
    repository: registry.example.com/shop
    tag: v40  # set by the deploy job
  replicas: 2

apps/production/pay.yaml: |
  image:
    repository: registry.example.com/pay
    tag: v5
