# What `muster serve --demo --samples` shows.

# The claims of each person. A call without a token comes from the first one.
persons:
  - {iss: demo, sub: olga@example.com, part: operator}
  - {iss: demo, sub: ann@example.com, part: requester}
  - {iss: demo, sub: bob@example.com, part: approver}

# The demo prints these.
commands:
  - muster grant alice@example.com billing-db --role reader --for 8h --wait
  - muster set apps/shop.yaml image.tag=v42 --sequence 42 --wait
  - MUSTER_TOKEN=bob@example.com muster inbox
  - muster history apps/production/cart.yaml
  - muster rules show
  - muster status

# Calls of the API, in this order. The pause lets all requests of a partition wait for one round.
steps:
  - by: olga@example.com
    path: ops
    bodies:
      - action: set_partition
        reason: the files of the teams
        partition: default
        project: acme/access
        target_branch: main
        allowed_prefixes: [teams/]
        places: [{path: "teams/{target_key}.yaml", at: [members, "{subject_id}"], value: "{role}"}]
      - action: set_partition
        reason: deploy jobs
        partition: apps
        project: acme/access
        target_branch: main
        allowed_prefixes: [apps/]
        # `apply_job.rs` reports this check. No other file waits for one.
        apply_checks: ["apps/production/pay.yaml=deploy/pay"]
      - {action: adopt, reason: the accesses that people gave by hand, partition: default}
      - {action: set_rules, reason: owners approve grants, partition: default, "on": true}

  # Two rounds of deploys give the files a history.
  - by: ann@example.com
    path: requests/batch
    waits_for_merges: true
    bodies:
      - requests:
          - {idempotency_key: staging-cart-12, action: change, subject_id: "apps/staging/cart.yaml:image.tag", sequence: 12, sequence_of_place: true,
             reason: Remember the cart, change: {edits: [{path: apps/staging/cart.yaml, at: [image, tag], set: v12}]}}
          - {idempotency_key: production-cart-11, action: change, subject_id: "apps/production/cart.yaml:image.tag", sequence: 11, sequence_of_place: true,
             reason: Show the delivery date, change: {edits: [{path: apps/production/cart.yaml, at: [image, tag], set: v11}]}}
          - {idempotency_key: production-mail-3, action: change, subject_id: "apps/production/mail.yaml:image.tag", sequence: 3, sequence_of_place: true,
             reason: Shorten the receipt, change: {edits: [{path: apps/production/mail.yaml, at: [image, tag], set: v3}]}}
          - {idempotency_key: staging-pay-6, action: change, subject_id: "apps/staging/pay.yaml:image.tag", sequence: 6, sequence_of_place: true,
             reason: Pay by invoice, change: {edits: [{path: apps/staging/pay.yaml, at: [image, tag], set: v6}]}}
          - {idempotency_key: search-17, action: change, subject_id: "apps/search.yaml:image.tag",
             reason: Find similar words, change: {edits: [{path: apps/search.yaml, at: [image, tag], set: v17}]}}
          # The apply job fails for this one.
          - {idempotency_key: production-pay-6, action: change, subject_id: "apps/production/pay.yaml:image.tag", sequence: 6, sequence_of_place: true,
             reason: Pay by invoice, change: {edits: [{path: apps/production/pay.yaml, at: [image, tag], set: v6}]}}

  # The next step waits for these, too: its rollback lands in the same round, or in the one after it.
  - by: ann@example.com
    path: requests/batch
    bodies:
      - requests:
          - {idempotency_key: staging-cart-13, action: change, subject_id: "apps/staging/cart.yaml:image.tag", sequence: 13, sequence_of_place: true,
             reason: Accept vouchers, change: {edits: [{path: apps/staging/cart.yaml, at: [image, tag], set: v13}]}}
          - {idempotency_key: production-cart-12, action: change, subject_id: "apps/production/cart.yaml:image.tag", sequence: 12, sequence_of_place: true,
             reason: Remember the cart, change: {edits: [{path: apps/production/cart.yaml, at: [image, tag], set: v12}]}}
          - {idempotency_key: staging-mail-4, action: change, subject_id: "apps/staging/mail.yaml:image.tag", sequence: 4, sequence_of_place: true,
             reason: Send reminders, change: {edits: [{path: apps/staging/mail.yaml, at: [image, tag], set: v4}]}}

  - by: olga@example.com
    path: requests
    waits_for_merges: true
    released_because: v5 runs again
    rolls_back: apps/production/pay.yaml
    bodies:
      - {action: change, hold: true, reason: "INCIDENT-6: v6 does not start"}

  - by: olga@example.com
    path: ops
    bodies:
      - {action: adopt, reason: the versions that are deployed, partition: apps, only_values: true}
      - {action: pause, reason: the samples are being sent, partition: default}
      - {action: pause, reason: the samples are being sent, partition: apps}

  - by: olga@example.com
    path: requests
    bodies:
      - {action: grant, subject_id: farid@example.com, target_key: billing-db, attributes: {role: admin}, approval_ref: CHG-1041}
      - {action: grant, subject_id: greta@example.com, target_key: wiki, attributes: {role: writer}, approval_ref: CHG-1042}
      - {action: grant, subject_id: greta@example.com, target_key: dashboards, attributes: {role: reader}, approval_ref: CHG-1042}
      - {action: revoke, subject_id: emil@example.com, target_key: warehouse, approval_ref: CHG-1043, reason: Emil has moved to another team}

  - by: ann@example.com
    path: requests
    approved_by: bob@example.com
    bodies:
      - {action: grant, subject_id: chen@example.com, target_key: billing-db, attributes: {role: reader}, duration_s: 28800, reason: Chen checks a refund}
      - {action: grant, subject_id: dana@example.com, target_key: warehouse, attributes: {role: writer}, duration_s: 14400, reason: Dana repairs an import}

  - by: ann@example.com
    path: requests
    bodies:
      - {action: grant, subject_id: ann@example.com, target_key: dashboards, attributes: {role: writer}, duration_s: 2592000}
      # This one waits for Bob.
      - action: grant
        subject_id: ann@example.com
        target_key: warehouse
        attributes: {role: writer}
        duration_s: 28800
        temporary: true
        reason: "I correct the sales figures of November: https://tickets.example.com/FIN-2041"

  - by: olga@example.com
    path: requests
    rolls_back: apps/search.yaml
    bodies:
      - {action: change, hold: true, reason: "INCIDENT-7: v17 finds nothing"}

  - by: ann@example.com
    path: requests
    bodies:
      # The page opens with the batch of these deploys.
      - action: change
        subject_id: media-staging
        reason: Accept larger videos
        change:
          edits:
            - {path: apps/media/overlays/dev/kustomization.yaml, at: [images, {name: registry.example.com/media}, newTag], set: 1.5.0}
            - {path: apps/media/overlays/staging/kustomization.yaml, at: [images, {name: registry.example.com/media}, newTag], set: 1.5.0}
      - action: change
        subject_id: media-production
        reason: Crop pictures
        change:
          edits:
            - {path: apps/media/overlays/production/kustomization.yaml, at: [images, {name: registry.example.com/media}, newTag], set: 1.4.0}
      - action: change
        subject_id: orders-staging
        reason: Cancel single items
        change:
          edits:
            - {path: apps/orders/overlays/dev/kustomization.yaml, at: [images, {name: registry.example.com/orders}, newTag], set: 7.3.0}
            - {path: apps/orders/overlays/staging/kustomization.yaml, at: [images, {name: registry.example.com/orders}, newTag], set: 7.3.0}
      - action: change
        subject_id: orders-production
        reason: Round the tax correctly
        change:
          edits:
            - {path: apps/orders/overlays/production/kustomization.yaml, at: [images, {name: registry.example.com/orders}, newTag], set: 7.2.1}
      # The CI refuses this one.
      - action: change
        subject_id: apps/reports.yaml:database.role
        change: {edits: [{path: apps/reports.yaml, at: [database, role], set: superuser}]}
      - action: change
        subject_id: apps/shop.yaml:image.tag
        change: {edits: [{path: apps/shop.yaml, at: [image, tag], set: v41}]}
        sequence: 41
        sequence_of_place: true

  - by: olga@example.com
    path: ops
    bodies:
      - {action: resume, reason: the samples are complete, partition: default}
      - {action: resume, reason: the samples are complete, partition: apps}
