/** Writes .proto files that spell each kind of value in all the ways that protoc accepts. */
import type { SeededRandom } from '../../support/random.js'

const INTEGER_TYPES = 'int32 sint32 sfixed32 uint32 fixed32 int64 sint64 sfixed64 uint64 fixed64'.split(' ')
const TYPES = [...INTEGER_TYPES, 'float', 'double', 'bool', 'string', 'bytes', 'Level']
const FLOATS = `0 0.0 0e0 1. .5 1.e2 1.50 0.1 1e-7 1E+5 16777217 9007199254740993 18446744073709551615 1e19 1e30
  123456789012345678901234567890 3.4028235e38 1e39 1e-45 1e-46 1.7976931348623157e308 1e400 5e-324 1e-400 inf nan`.split(
  /\s+/,
)
const CHARACTERS = [...'az 07fF/*?\t\x01\x7féÿ€\ufeff\ufffd😀']
const ESCAPES = String.raw`\a \b \f \n \r \t \v \\ \? \' \" \0 \00 \000 \777 \400 \303\251 \xc3\xA9 \xF0\x9f\x98\x80
  \u0000 \u0022 \u00e9 \u20AC \ud83d\ude00 \U0000d83d\ude00 \ud83d\U0000de00 \ud83d \udc80 \U0001F600 \U0010ffff
  \U00110000 \\u0041 \355\240\275`.split(/\s+/)

/** Where a literal stands. Inside braces, protoc reads the text format, which has other rules. */
type Position = 'default' | 'option' | 'braces'

export class RandomLiterals {
  readonly #random: SeededRandom

  constructor(random: SeededRandom) {
    this.#random = random
  }

  /** Returns a file with `count` fields. Declarations are in the order that normalizing gives them. */
  file(count: number): string {
    const declare = (label: string, suffix: string, first: number) =>
      TYPES.map((type, index) => `${label} ${type} ${nameOf(type)}${suffix} = ${first + index};`).join('\n')
    const number = (value: number) => this.#spell(BigInt(value))
    const fields = Array.from({ length: count }, (_, index) => this.#field(index + 1))
    return `syntax = "proto" '2';
      import "google/protobuf/descriptor.proto";
      option java_package = ${this.#string()};
      message Rule {
        ${declare('optional', '', 1)} ${declare('repeated', 's', 101)}
        optional Rule inner = 200;
        repeated Rule inners = 201;
      }
      message Fields { ${fields.join('\n')} }
      message Ranges {
        reserved ${number(8)}, ${number(10)} to ${number(64)};
        extensions ${number(100)} to ${number(511)}, ${number(512)} to ${this.#random.pick(['max', '536870910'])};
      }
      message Set { option message_set_wire_format = true; extensions 4 to ${this.#random.pick(['max', '536870911'])}; }
      enum Level {
        LOWEST = ${number(-(2 ** 31))}; LOW = ${number(-9)}; NONE = ${number(0)}; HIGH = ${number(8)};
        reserved ${number(-64)} to ${number(-10)};
        reserved ${number(9)} to ${this.#random.pick(['max', '536870911', '600000000', '0x7fffffff'])};
      }
      extend google.protobuf.FieldOptions {
        ${declare('optional', '', 50_001)} ${declare('repeated', 's', 50_101)}
        optional Rule rule = 50200;
      }`
  }

  #field(number: number): string {
    const type = this.#random.pick([...TYPES, 'float', 'double', 'string', 'string', 'bytes', 'bytes'])
    const name = nameOf(type)
    const value = (position: Position) => this.#value(type, position)
    const repeated = value('option')
    const options = this.#random.pick([
      `(${name}) = ${value('option')}`,
      `(${name}s) = ${repeated}, (${name}s) = ${value('option')}, (${name}s) = ${repeated}`,
      `(rule).${name} = ${value('option')}, (rule).inner.${name} = ${value('option')}, (rule).inner.inner.a_bool = true`,
      `(rule).${name}s = ${repeated}, (rule).${name}s = ${repeated}`,
      `(rule) = { ${name}: ${value('braces')}; ${name}s: [${value('braces')}, ${value('braces')}] }`,
      `(rule) = { inner < ${name}s: ${value('braces')} ${name}s: ${value('braces')} >, inners [{}, { ${name}s: [] }] }`,
      `json_name = "${number} " '\\u00e9\\303\\251\\x41'`,
    ])
    return `optional ${type} f${number} = ${this.#spell(BigInt(number))} [default = ${value('default')}, ${options}];`
  }

  #value(type: string, position: Position): string {
    const random = this.#random
    const inBraces = (...texts: string[]) => (position === 'braces' ? texts : [])
    if (type === 'string' || type === 'bytes') return this.#string()
    if (type === 'bool')
      return random.pick(['true', 'false', ...inBraces('True', 'False', 't', 'f', '1', '0', '0x1', '01')])
    if (type === 'Level') return random.pick(['LOWEST', 'LOW', 'NONE', 'HIGH', ...inBraces('010', '-0x9', '- 9', '0')])
    if (INTEGER_TYPES.includes(type)) return this.#integer(type)

    const digits = `${random.below(1e9)}.${random.below(1e9)}e${random.below(90) - 50}`
    const others = position === 'braces' ? ['Infinity', 'INF', 'NaN'] : ['010', '0x1F', '0XE']
    const text = random.pick([digits, random.pick(FLOATS), random.pick(FLOATS), random.pick([...others, '0', '0.0'])])
    return random.below(2) === 0 ? text : this.#minus() + text
  }

  #integer(type: string): string {
    const random = this.#random
    const bits = Number(type.slice(-2))
    const isSigned = !/^(uint|fixed)/.test(type)
    if (isSigned && random.below(10) === 0) return '-0'
    const half = 1n << BigInt(bits - 1)
    const value = random.pick([0n, 8n, -1n, half, half - 1n, random.bytes(8).readBigUInt64BE()])
    return this.#spell(isSigned ? BigInt.asIntN(bits, value) : BigInt.asUintN(bits, value))
  }

  #spell(value: bigint): string {
    if (value < 0n) return this.#minus() + this.#spell(-value)
    const [octal, hex] = [value.toString(8), value.toString(16)]
    return this.#random.pick([`${value}`, `0${octal}`, '0'.repeat(70) + octal, `0x${hex}`, `0X0${hex.toUpperCase()}`])
  }

  #minus(): string {
    return this.#random.pick(['-', '-', '- ', '-/* sign */'])
  }

  #string(): string {
    const random = this.#random
    const piece = () =>
      random.pick([
        random.pick(CHARACTERS),
        random.pick(ESCAPES),
        `\\${random.below(256).toString(8)}`,
        `\\${random.pick(['x', 'X'])}${random.below(256).toString(16)}`,
        `\\u${random.bytes(2).toString('hex')}`,
      ])
    const literal = () => {
      const [quote, other] = random.pick([`"'`, `'"`])
      return quote + Array.from({ length: random.below(5) }, () => (random.below(9) ? piece() : other)).join('') + quote
    }
    const halves = random.below(9) === 0 ? [String.raw`"\303" '\251'`] : []
    return [...Array.from({ length: 1 + random.below(2) }, literal), ...halves].join(random.pick(['', ' ', '\n']))
  }
}

function nameOf(type: string): string {
  return `a_${type.toLowerCase()}`
}
