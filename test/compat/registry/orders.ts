/** The schemas and values of the serializer checks. An order refers to a customer. */
import { json, protobuf, record } from './script/step.js'

export const SCHEMA_TYPES = ['AVRO', 'JSON', 'PROTOBUF'] as const

/** The second version adds a field. The third is incompatible, because it changes the type of the id. */
const VERSIONS = [
  { hasNote: false, hasTextId: false },
  { hasNote: true, hasTextId: false },
  { hasNote: true, hasTextId: true },
]

const schemas = {
  AVRO: {
    name: 'shop.Customer',
    customer: record('shop.Customer', { name: 'name', type: 'string' }).schema,
    orders: VERSIONS.map(
      ({ hasNote, hasTextId }) =>
        record(
          'shop.Order',
          { name: 'id', type: hasTextId ? 'string' : 'int' },
          { name: 'customer', type: 'shop.Customer' },
          ...(hasNote ? [{ name: 'note', type: 'string', default: '' }] : []),
        ).schema,
    ),
  },
  JSON: {
    name: 'customer.json',
    customer: json({ $id: 'customer.json', type: 'object', properties: { name: { type: 'string' } } }).schema,
    orders: VERSIONS.map(
      ({ hasNote, hasTextId }) =>
        json({
          title: 'Order',
          type: 'object',
          properties: {
            id: { type: hasTextId ? 'string' : 'integer' },
            customer: { $ref: 'customer.json' },
            ...(hasNote ? { note: { type: 'string' } } : {}),
          },
          additionalProperties: false,
        }).schema,
    ),
  },
  PROTOBUF: {
    name: 'customer.proto',
    customer: protobuf('package shop; message Customer { string name = 1; }').schema,
    orders: VERSIONS.map(({ hasNote, hasTextId }) => {
      const fields = `${hasTextId ? 'string' : 'int32'} id = 1; Customer customer = 2; ${hasNote ? 'string note = 3;' : ''}`
      return protobuf(`package shop; import "customer.proto"; message Order { ${fields} }`).schema
    }),
  },
}

const field = (name: string, number: number, type: string) => ({ name, number, type, label: 'LABEL_OPTIONAL' })
const file = (name: string, dependency: readonly string[], message: object) => ({
  name,
  package: 'shop',
  syntax: 'proto3',
  dependency,
  messageType: [message],
})

/** The Protobuf schemas as generated code contains them: a FileDescriptorSet for each version. */
const descriptors = VERSIONS.map(({ hasNote, hasTextId }) => ({
  file: [
    file('customer.proto', [], { name: 'Customer', field: [field('name', 1, 'TYPE_STRING')] }),
    file('order.proto', ['customer.proto'], {
      name: 'Order',
      field: [
        field('id', 1, hasTextId ? 'TYPE_STRING' : 'TYPE_INT32'),
        { ...field('customer', 2, 'TYPE_MESSAGE'), typeName: '.shop.Customer' },
        ...(hasNote ? [field('note', 3, 'TYPE_STRING')] : []),
      ],
    }),
  ],
}))

export const ORDERS = {
  schemas,
  descriptors,
  orders: [
    { id: 1, customer: { name: 'Ada' } },
    { id: 2, customer: { name: 'Grace' }, note: 'fragile' },
  ],
  incompatibleOrder: { id: 'three', customer: { name: 'Edsger' }, note: 'late' },
}
