import {
  avro,
  get,
  getEach,
  json,
  lookUp,
  protobuf,
  record,
  register,
  remove,
  type Step,
  setLevel,
  testAgainst,
} from './step.js'

/** For each format: a schema, one that refers to it, and one that refers to the second. */
const CHAINS = {
  avro: {
    names: ['shop.Money', 'shop.Item'],
    money: record('shop.Money', { name: 'cents', type: 'long' }),
    otherMoney: record('shop.Money', { name: 'cents', type: 'string' }),
    item: record('shop.Item', { name: 'price', type: 'shop.Money' }),
    cart: avro(['null', 'shop.Item']),
  },
  json: {
    names: ['money.json', 'item.json'],
    money: json({ type: 'integer' }),
    otherMoney: json({ type: 'boolean' }),
    item: json({ type: 'object', properties: { price: { $ref: 'money.json' } } }),
    cart: json({ type: 'array', items: { $ref: 'item.json' } }),
  },
  protobuf: {
    names: ['money.proto', 'item.proto'],
    money: protobuf('package shop; message Money { int64 cents = 1; }'),
    otherMoney: protobuf('package shop; message Money { string cents = 1; }'),
    item: protobuf('package shop; import "money.proto"; message Item { Money price = 1; }'),
    cart: protobuf('import "item.proto"; message Cart { repeated shop.Item items = 1; }'),
  },
}

export function referencesIn(format: keyof typeof CHAINS): Step[] {
  const chain = CHAINS[format]
  const [money, item, cart] = [`${format}-money`, `${format}-item`, `${format}-cart`]
  const itemWith = (version: number) => ({
    ...chain.item,
    references: [{ name: chain.names[0], subject: money, version }],
  })
  return [
    register(item, itemWith(1)),
    register(money, chain.money),
    register(item, itemWith(2)),
    register(item, itemWith(1)),
    ...getEach('/schemas/ids/{id}', ['', '?format=resolved', '?format=serialized']),
    register(item, itemWith(-1)),
    lookUp(item, itemWith(1)),
    get(`/subjects/${item}/versions/latest`),
    register(cart, { ...chain.cart, references: [{ name: chain.names[1], subject: item, version: 1 }] }),
    ...getEach(`/subjects/${money}/versions/`, ['1/referencedby', 'latest/referencedby', '2/referencedby']),
    remove(`/subjects/${money}`),
    remove(`/subjects/${money}/versions/1`),
    setLevel(money, 'NONE'),
    register(money, chain.otherMoney),
    testAgainst(item, 'latest', itemWith(2)),
    lookUp(item, itemWith(2)),
    register(`${item}-2`, itemWith(2)),
    remove(`/subjects/${item}-2`),
    get(`/subjects/${money}/versions/2/referencedby`),
    remove(`/subjects/${money}/versions/2`),
    get('/schemas/ids/{id}'),
    register(`${item}-3`, itemWith(2)),
  ]
}
