// The setup that all services in JavaScript share.
import { Kafka } from 'kafkajs'
import pg from 'pg'

export const variant = process.argv[2]

const database = new pg.Pool({ connectionString: process.env.DATABASE_URL })
// The pool replaces an idle connection that breaks.
database.on('error', console.error)

export function charge(...messages) {
  const ids = messages.map(({ key }) => String(key))
  return database.query('insert into charges select unnest($1::text[]) on conflict do nothing', [ids])
}

const brokers = process.env.KAFKA_BOOTSTRAP_SERVERS.split(',')
export const consumer = new Kafka({ brokers }).consumer({ groupId: 'billing' })
await consumer.connect()
await consumer.subscribe({ topic: 'orders', fromBeginning: true })
