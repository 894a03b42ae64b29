# yaml-language-server: $schema=node_modules/ottla/config/seed.schema.json
topics:
  orders:
    partitions: 3
    config: { retention.ms: 30d }
  invoices: 3
schemas:
  orders-value:
    type: record
    name: Order
    fields:
      - { name: count, type: int }
users:
  billing: { env: BILLING_PASSWORD }
acls:
  - { user: billing, allow: read, topic: orders, group: billing }
  - { user: billing, allow: write, topic: invoices }
quotas:
  - { user: billing, producer_byte_rate: 10MiB }
owns:
  topics: [orders*, invoices*]
  acls: [{ user: billing }]
records:
  orders:
    - { key: felice, value: { count: 3 } }
