import { SchemaRegistry } from '@kafkajs/confluent-schema-registry'

export function kafkajsSerializer(plan, type, topic) {
  const registry = new SchemaRegistry({ host: plan.url, auth: plan.login })
  const { name, customer, orders } = plan.schemas[type]
  return {
    async encode(version, order) {
      const subject = `${topic}-customer`
      await registry.register({ type, schema: customer }, { subject })
      const schema = { type, schema: orders[version], references: [{ name, subject, version: 1 }] }
      const { id } = await registry.register(schema, { subject: `${topic}-value` })
      return registry.encode(id, order)
    },
    decode: value => registry.decode(value),
  }
}
