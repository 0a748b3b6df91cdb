# The files of the sample project, by their paths.

README.md: |
  # Access and deployments

  `teams/` says who has which role. `apps/` has the values of each application. `muster-rules.yaml` says who may ask for a change.

muster-rules.yaml: |
  rules:
    - name: operators
      actions: [grant, revoke]
      targets: ["*"]
      callers: [operators]
      subjects: ["*"]
      roles: ["*"]
    - name: databases
      actions: [grant]
      targets: [billing-db, warehouse]
      callers: [everyone]
      subjects: ["*"]
      roles: [reader, writer]
      longest: 8h
      approvers: [bob@example.com]
      review_every: 90d
    - name: payroll
      actions: [grant]
      targets: [payroll]
      callers: [everyone]
      roles: ["*"]
      approvers: [olga@example.com]
    - name: self-service
      actions: [grant]
      targets: [dashboards, wiki]
      callers: [everyone]
      roles: [reader, writer]
      longest: 90d
    - name: give-up
      actions: [revoke]
      targets: ["*"]
      callers: [everyone]
    - name: owners
      actions: [revoke]
      targets: ["*"]
      callers: [owners]
      subjects: ["*"]
    - name: on-call
      actions: [change]
      targets: [default]
      callers: [operators]
      subjects: ["*"]
      paths: [apps/]
      hold: true
    - name: deploy
      actions: [change]
      targets: [default]
      callers: [everyone]
      subjects: ["*"]
      paths: [apps/]

teams/billing-db.yaml: |
  description: Invoices and payments
  members:
    bob@example.com: admin
    dana@example.com: reader
    hana@example.com: writer  # closes the books

teams/dashboards.yaml: |
  description: Charts of sales and operations
  members:
    bob@example.com: reader
    chen@example.com: writer
    olga@example.com: admin

teams/payroll.yaml: |
  description: Salaries
  members: {}

teams/warehouse.yaml: |
  description: Data for reports
  members:
    ann@example.com: reader
    bob@example.com: admin
    emil@example.com: writer

teams/wiki.yaml: |
  description: The handbook
  members:
    ann@example.com: writer
    bob@example.com: writer
    olga@example.com: admin

apps/staging/cart.yaml: |
  image:
    repository: registry.example.com/cart
    tag: v11

apps/production/cart.yaml: |
  image:
    repository: registry.example.com/cart
    tag: v10

apps/staging/mail.yaml: |
  image:
    repository: registry.example.com/mail
    tag: v3

apps/production/mail.yaml: |
  image:
    repository: registry.example.com/mail
    tag: v2

apps/staging/pay.yaml: |
  image:
    repository: registry.example.com/pay
    tag: v5

apps/production/pay.yaml: |
  image:
    repository: registry.example.com/pay
    tag: v5

apps/reports.yaml: |
  image:
    repository: registry.example.com/reports
    tag: v8
  database:
    role: reader

apps/search.yaml: |
  image:
    repository: registry.example.com/search
    tag: v16

apps/shop.yaml: |
  image:
    repository: registry.example.com/shop
    tag: v40  # set by the deploy job
  replicas: 2

# These services use Kustomize.
apps/media/overlays/dev/kustomization.yaml: |
  images:
    - name: registry.example.com/media
      newTag: 1.4.0

apps/media/overlays/staging/kustomization.yaml: |
  images:
    - name: registry.example.com/media
      newTag: 1.4.0

apps/media/overlays/production/kustomization.yaml: |
  images:
    - name: registry.example.com/media
      newTag: 1.3.2

apps/orders/overlays/dev/kustomization.yaml: |
  images:
    - name: registry.example.com/orders
      newTag: 7.2.0

apps/orders/overlays/staging/kustomization.yaml: |
  images:
    - name: registry.example.com/orders
      newTag: 7.2.0

apps/orders/overlays/production/kustomization.yaml: |
  images:
    - name: registry.example.com/orders
      newTag: 7.2.0

# The burst of the page (`functions/admit/page/demo.js`) changes these services.
apps/accounts/overlays/dev/kustomization.yaml: |
  # Its tests take five seconds.
  images:
    - name: registry.example.com/accounts
      newTag: 2.3.0

apps/accounts/overlays/staging/kustomization.yaml: |
  # Its tests take five seconds.
  images:
    - name: registry.example.com/accounts
      newTag: 2.3.0

apps/accounts/overlays/production/kustomization.yaml: |
  # Its tests take five seconds.
  images:
    - name: registry.example.com/accounts
      newTag: 2.3.0

apps/catalog/overlays/dev/kustomization.yaml: |
  # Its tests take five seconds.
  images:
    - name: registry.example.com/catalog
      newTag: 5.7.0

apps/catalog/overlays/staging/kustomization.yaml: |
  # Its tests take five seconds.
  images:
    - name: registry.example.com/catalog
      newTag: 5.7.0

apps/catalog/overlays/production/kustomization.yaml: |
  # Its tests take five seconds.
  images:
    - name: registry.example.com/catalog
      newTag: 5.7.0

apps/checkout/overlays/dev/kustomization.yaml: |
  # Its tests take five seconds.
  images:
    - name: registry.example.com/checkout
      newTag: 3.1.0

apps/checkout/overlays/staging/kustomization.yaml: |
  # Its tests take five seconds.
  images:
    - name: registry.example.com/checkout
      newTag: 3.1.0

apps/checkout/overlays/production/kustomization.yaml: |
  # Its tests take five seconds.
  images:
    - name: registry.example.com/checkout
      newTag: 3.1.0

apps/gateway/overlays/dev/kustomization.yaml: |
  # Its tests take five seconds.
  images:
    - name: registry.example.com/gateway
      newTag: 0.8.0

apps/gateway/overlays/staging/kustomization.yaml: |
  # Its tests take five seconds.
  images:
    - name: registry.example.com/gateway
      newTag: 0.8.0

apps/gateway/overlays/production/kustomization.yaml: |
  # Its tests take five seconds.
  images:
    - name: registry.example.com/gateway
      newTag: 0.8.0

apps/shipping/overlays/dev/kustomization.yaml: |
  # Its tests take five seconds.
  images:
    - name: registry.example.com/shipping
      newTag: 1.14.0

apps/shipping/overlays/staging/kustomization.yaml: |
  # Its tests take five seconds.
  images:
    - name: registry.example.com/shipping
      newTag: 1.14.0

apps/shipping/overlays/production/kustomization.yaml: |
  # Its tests take five seconds.
  images:
    - name: registry.example.com/shipping
      newTag: 1.14.0
