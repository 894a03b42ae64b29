/** Random Avro schemas with payloads. The payloads are written without the code under test. */
import type { SeededRandom } from '../../../../support/random.js'
import { record, times } from '../examples.js'

export interface RandomType {
  readonly schema: unknown
  /** The name of its branch in a union. */
  readonly name: string
  readonly payload: (depth: number) => Buffer
}

/** Keys that a decoder or an encoder might take for something else. */
const NAMES = ['a', 'b', 'hex', 'text', 'int', 'long', 'string', 'bytes', 'map', 'null', 'T1', 'T2', '__proto__']
const TEXTS = [...NAMES, '', '5', '00', 'true', 'NaN', '2025-01-31', 'Müller', '😀', '"\\\n\0', 'x'.repeat(70)]
const FLOATS = [0, -0, Number.NaN, Infinity, -Infinity, 0.1, 1e21, 5e-324, 2 ** 53, 16_777_216, 3.4028234e38, 1.4e-45]
const TIME_TYPES = [
  'time-micros',
  ...['millis', 'micros', 'nanos'].flatMap(unit => [`timestamp-${unit}`, `local-timestamp-${unit}`]),
]

export function varint(value: bigint | number): Buffer {
  const bytes: number[] = []
  let rest = value < 0 ? -2n * BigInt(value) - 1n : 2n * BigInt(value)
  for (; rest > 127n; rest >>= 7n) bytes.push(Number(rest & 127n) | 128)
  return Buffer.from([...bytes, Number(rest)])
}

export const sized = (bytes: Buffer) => Buffer.concat([varint(bytes.length), bytes])

function signedBytes(value: bigint, size?: number): Buffer {
  let length = size ?? 1
  while (BigInt.asIntN(8 * length, value) !== value) length++
  return Buffer.from(times(length, index => Number(BigInt.asUintN(8, value >> BigInt(8 * (length - 1 - index))))))
}

export class RandomTypes {
  readonly #random: SeededRandom
  readonly #hasSizedBlocks: boolean
  #named = 0

  /** With `hasSizedBlocks`, each block of an array or map has a negative count and its size, as from hamba/avro. */
  constructor(random: SeededRandom, { hasSizedBlocks = false } = {}) {
    this.#random = random
    this.#hasSizedBlocks = hasSizedBlocks
  }

  /** A record, because a schema that is only "bytes" has another encoding. */
  root(): RandomType {
    return this.#record(0)
  }

  #type(level: number, isBranch = false): RandomType {
    const kind = level > 3 ? 0 : this.#random.below(isBranch ? 6 : 9)
    if (kind < 4) return this.#random.pick(this.#random.pick([this.#plain(), this.#logical()]))
    if (kind === 4) return this.#record(level + 1)
    if (kind === 5) return this.#collection(level + 1)
    const branches = times(1 + this.#random.below(4), () => this.#type(level + 1, true))
    return this.#union(kind === 6 ? [this.#plain()[0]!, branches[0]!] : branches)
  }

  #union(candidates: readonly RandomType[]): RandomType {
    const branches = candidates.filter(({ name }, index) => candidates.findIndex(one => one.name === name) === index)
    const payload = (depth: number) => {
      const index = depth > 6 ? 0 : this.#random.below(branches.length)
      return Buffer.concat([varint(index), branches[index]!.payload(depth)])
    }
    return { schema: branches.map(({ schema }) => schema), name: 'union', payload }
  }

  #record(level: number): RandomType {
    const name = `T${++this.#named}`
    const payload = (depth: number): Buffer => Buffer.concat([...fields.values()].map(one => one.payload(depth + 1)))
    const recursive = () => this.#union([this.#plain()[0]!, { schema: name, name, payload }])
    const fields = new Map<string, RandomType>(
      times(1 + this.#random.below(3), () => [
        this.#random.pick(NAMES),
        this.#random.below(10) === 0 ? recursive() : this.#type(level),
      ]),
    )
    const schema = record(name, Object.fromEntries([...fields].map(([field, type]) => [field, type.schema])))
    return { schema, name, payload }
  }

  #collection(level: number): RandomType {
    const element = this.#type(level)
    const isMap = this.#random.below(2) === 0
    const payload = (depth: number) => {
      const keys = [...new Set(times(this.#random.below(3), () => this.#random.pick(TEXTS)))]
      const items = keys.flatMap(key => [...(isMap ? [sized(Buffer.from(key))] : []), element.payload(depth + 1)])
      if (keys.length === 0) return varint(0)
      const block = Buffer.concat(items)
      const parts = this.#hasSizedBlocks ? [varint(-keys.length), sized(block)] : [varint(keys.length), block]
      return Buffer.concat([...parts, varint(0)])
    }
    const schema = isMap ? { type: 'map', values: element.schema } : { type: 'array', items: element.schema }
    return { schema, name: schema.type, payload }
  }

  #plain(): RandomType[] {
    const name = `T${++this.#named}`
    const primitive = (kind: string, payload: () => Buffer) => ({ schema: kind, name: kind, payload })
    return [
      primitive('null', () => Buffer.alloc(0)),
      primitive('boolean', () => Buffer.of(this.#random.below(2))),
      primitive('int', () => varint(this.#integer(32))),
      primitive('long', () => varint(this.#integer(64))),
      primitive('float', () => this.#float(4)),
      primitive('double', () => this.#float(8)),
      primitive('string', () => sized(this.#text())),
      primitive('bytes', () => sized(this.#text())),
      {
        schema: { type: 'enum', name, symbols: ['a', 'NaN', 'true'] },
        name,
        payload: () => varint(this.#random.below(3)),
      },
      { schema: { type: 'fixed', name, size: 2 }, name, payload: () => this.#bytes(2) },
    ]
  }

  #logical(): RandomType[] {
    const name = `T${++this.#named}`
    const on = (type: string, logicalType: string, payload: () => Buffer, more = {}) => ({
      schema: { type, logicalType, ...more },
      name: type === 'fixed' ? name : type,
      payload,
    })
    const fixed = (logicalType: string, size: number) =>
      on('fixed', logicalType, () => this.#bytes(size), { name, size })
    const decimal = { precision: this.#random.pick([4, 18]), scale: this.#random.pick([0, 2, 4, 5]) }
    const unscaled = (bits: number, size?: number) => signedBytes(this.#integer(bits), size)
    const scale = () => varint(this.#random.pick([0, 2, -3, 200, 201]))
    const variable = {
      ...record(name, { scale: 'int', value: 'bytes' }),
      'connect.name': 'io.debezium.data.VariableScaleDecimal',
    }
    const uuid = () => Buffer.from(this.#random.pick(['123E4567-e89b-12d3-a456-426614174000', ...TEXTS.slice(0, 2)]))
    return [
      on('int', this.#random.pick(['date', 'time-millis']), () => varint(this.#integer(32))),
      ...times(2, () => on('long', this.#random.pick(TIME_TYPES), () => varint(this.#integer(64)))),
      on('bytes', 'decimal', () => sized(unscaled(72)), decimal),
      on('fixed', 'decimal', () => unscaled(64, 8), { ...decimal, name, size: 8 }),
      on('bytes', 'big-decimal', () => sized(Buffer.concat([sized(unscaled(100)), scale()]))),
      { schema: variable, name, payload: () => Buffer.concat([scale(), sized(unscaled(100))]) },
      on('string', 'uuid', () => sized(uuid())),
      fixed('uuid', 16),
      fixed('duration', 12),
    ]
  }

  /** Each width is as likely as any other, and so are the numbers at its limits. */
  #integer(bitsMax: number): bigint {
    const bits = this.#random.pick([bitsMax, 1 + this.#random.below(bitsMax), 1 + this.#random.below(bitsMax)])
    const limit = 1n << BigInt(bits - 1)
    const any = BigInt.asIntN(bits, BigInt(`0x${this.#bytes(13).toString('hex')}`))
    return this.#random.pick([any, any, any, -limit, limit - 1n])
  }

  #float(size: 4 | 8): Buffer {
    const bytes = this.#bytes(size)
    const any = size === 4 ? bytes.readFloatLE() : bytes.readDoubleLE()
    const value = this.#random.pick([any, this.#random.pick(FLOATS)])
    if (Number.isNaN(value)) return Buffer.from(size === 4 ? '0000c07f' : '000000000000f87f', 'hex')
    bytes[size === 4 ? 'writeFloatLE' : 'writeDoubleLE'](value)
    return bytes
  }

  #text(): Buffer {
    return this.#random.below(4) === 0 ? this.#bytes(this.#random.below(4)) : Buffer.from(this.#random.pick(TEXTS))
  }

  #bytes(size: number): Buffer {
    return Buffer.from(times(size, () => this.#random.below(256)))
  }
}
