topics:
  orders: 3
  invoices: 3
records:
  orders:
    - { key: felice, value: ink }
    - { key: felice, value: paper }
