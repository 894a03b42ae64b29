/** The records of the benchmark: Avro payments of about 100 bytes, with a text as the key. */
import { buildBatch, type NewRecord } from '#protocol/records/build.js'
import { avroFormat } from '#src/serde/formats/avro/avro-format.js'
import { framed } from '#src/serde/framing.js'
import { SeededRandom } from '../../support/random.js'

const CUSTOMERS = 200
/** Beyond 2 ** 53, so that a double cannot tell the customers apart. */
export const CUSTOMER = 7_203_114_509_826_310_000n
const BATCH_RECORDS = 500
const START_MS = Date.UTC(2025, 0, 1)

const record = (name: string, fields: Record<string, unknown>) => ({
  type: 'record',
  name,
  fields: Object.entries(fields).map(([field, type]) => ({ name: field, type })),
})

export const PAYMENT_SCHEMA = JSON.stringify(
  record('shop.Payment', {
    id: 'long',
    orderId: { type: 'string', logicalType: 'uuid' },
    customerId: 'long',
    amount: { type: 'bytes', logicalType: 'decimal', precision: 12, scale: 2 },
    currency: 'string',
    status: { type: 'enum', name: 'Status', symbols: ['PENDING', 'PAID', 'FAILED', 'REFUNDED'] },
    createdAt: { type: 'long', logicalType: 'timestamp-millis' },
    dueOn: { type: 'int', logicalType: 'date' },
    payer: 'string',
    method: [record('Card', { brand: 'string', last4: 'string' }), record('Transfer', { iban: 'string' })],
    failureReason: ['null', 'string'],
  }),
)

/** `matches` counts the failed payments of CUSTOMER above 100.00. */
export function paymentBatches(count: number, schemaId: number): { batches: Uint8Array[]; matches: number } {
  const schema = avroFormat.parse(PAYMENT_SCHEMA)
  const random = new SeededRandom(1)
  const digits = (length: number, radix: number) =>
    random
      .below(radix ** length)
      .toString(radix)
      .padStart(length, '0')
  let matches = 0
  const paymentOf = (index: number): NewRecord => {
    const customer = CUSTOMER + BigInt(random.below(CUSTOMERS))
    const cents = random.below(30_000)
    const status = random.pick(['PAID', 'PAID', 'PAID', 'PAID', 'PAID', 'PENDING', 'REFUNDED', 'FAILED'])
    if (status === 'FAILED' && customer === CUSTOMER && cents > 10_000) matches++
    const timestamp = START_MS + 250 * index
    const card = { Card: { brand: random.pick(['visa', 'mastercard']), last4: digits(4, 10) } }
    const hex = () => digits(4, 16)
    const json = JSON.stringify({
      id: String(9_100_000_000_000_000_000n + BigInt(index)),
      orderId: `${hex()}${hex()}-${hex()}-${hex()}-${hex()}-${hex()}${hex()}${hex()}`,
      customerId: String(customer),
      amount: (cents / 100).toFixed(2),
      currency: random.pick(['EUR', 'USD', 'CHF']),
      status,
      createdAt: timestamp,
      dueOn: Math.floor(timestamp / 86_400_000) + 14,
      payer: random.pick(['Ada Lovelace', 'Grace Hopper', 'Jürgen Müller', 'Edsger Dijkstra']),
      method: random.below(4) > 0 ? card : { Transfer: { iban: `DE893704004405${digits(8, 10)}` } },
      failureReason: status === 'FAILED' ? 'insufficient funds' : null,
    })
    return { timestamp, key: Buffer.from(`payment-${index}`), value: framed(schemaId, schema.encode(json)) }
  }
  const batches: Uint8Array[] = []
  for (let first = 0; first < count; first += BATCH_RECORDS) {
    const length = Math.min(BATCH_RECORDS, count - first)
    batches.push(buildBatch({ records: Array.from({ length }, (_, index) => paymentOf(first + index)) }))
  }
  return { batches, matches }
}
