# Each secret has the mark for which secret_steps.py searches.
db:
  secretName: first
  password: marked-old-1
  pin: marked-old-0
  url: postgres://shop:marked-old-2@db/shop
  adminToken: marked-old-3
env:
  - name: API_TOKEN
    value: marked-old-4
args:
  - --verbose
extraObjects:
  db:
    kind: Secret
    data:
      address: marked-old-5
values: |
  mail:
    kind: Secret
    data:
      address: marked-old-6
