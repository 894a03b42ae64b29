topics:
  orders: 3
  prices:
    partitions: 1
    config:
      cleanup.policy: compact
records:
  orders:
    - key: alice
      value: { item: tea, amount: 2 }
      headers: { source: seed }
  prices:
    - { key: tea, value: 3.50 }
config:
  log.retention.ms: 86400000
users:
  alice: change-me
acls:
  - { user: alice, allow: [read, write], topic: "orders*", group: billing }
