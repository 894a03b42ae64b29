/**
 * Odd zstd data, with the verdicts of Apache Kafka 4.4.0 (zstd-jni 1.5.7). Kafka decides which of it a producer may
 * send. Earlier versions of Ottla accepted more, and what they may have stored must stay readable.
 */

export interface OddFrames {
  readonly about: string
  readonly bytes: Buffer
  /** The result of reading a stored batch; null if reading fails. */
  readonly plain: Buffer | null
  /** Whether Kafka decompresses the data without an error. */
  readonly isValidInKafka: boolean
}

const hex = (...parts: string[]) => Buffer.from(parts.join(''), 'hex')
const littleEndian = (value: number, bytes: number) =>
  Buffer.from(Uint32Array.of(value).buffer, 0, bytes).toString('hex')

/** The header of a frame without a content size, with a window of `2 ** log * (1 + eighths / 8)` bytes. */
const stream = (log: number, eighths = 0) => `28b52ffd00${littleEndian(((log - 10) << 3) | eighths, 1)}`
const sized = (log: number, size: number) => `28b52ffd80${littleEndian((log - 10) << 3, 1)}${littleEndian(size, 4)}`
/** Last blocks: the text 'hello', and a run of the letter 'a'. */
const HELLO = '29000068656c6c6f'
const run = (size: number) => `${littleEndian(size * 8 + 3, 3)}61`
const letters = (size: number) => Buffer.alloc(size, 'a')
const hello = Buffer.from('hello')
const twice = Buffer.from('hellohello')

const FRAME = stream(21) + HELLO
const CHECKED_FRAME = `28b52ffd0458${HELLO}`
const CHECKSUM = 'a36d9f88'
const SKIPPABLE = '5f2a4d1802000000abcd'
/** Two compressed blocks without matches, whose literals are 1,501 and 4 times the letter 'a'. */
const LONG_THEN_SHORT = '240000d55d6100' + '1d0000216100'

const valid = (about: string, bytes: Buffer, plain: Buffer) => ({ about, bytes, plain, isValidInKafka: true })
const stored = (about: string, bytes: Buffer, plain: Buffer) => ({ about, bytes, plain, isValidInKafka: false })
const invalid = (about: string, bytes: Buffer) => ({ about, bytes, plain: null, isValidInKafka: false })

export const oddZstdFrames: readonly OddFrames[] = [
  valid('a window of 128 MiB', hex(stream(27), HELLO), hello),
  valid('a window of 1 KiB that holds its block', hex(stream(10), run(1024)), letters(1024)),
  valid('a window of 1 GiB and a stated size of 16 KiB', hex(sized(30, 16_384), run(16_384)), letters(16_384)),
  valid('two frames', hex(FRAME, FRAME), twice),
  valid('skippable frames around two frames', hex(SKIPPABLE, FRAME, SKIPPABLE, FRAME, SKIPPABLE), twice),
  valid('a content checksum', hex(CHECKED_FRAME, CHECKSUM), hello),

  stored('a window of 144 MiB', hex(stream(27, 1), HELLO), hello),
  stored('a window of 1.875 GiB', hex(stream(30, 7), HELLO), hello),
  stored('a window of 1 GiB in the second frame', hex(FRAME, stream(30), HELLO), twice),
  stored('a window of 1 GiB and a stated size above 16 KiB', hex(sized(30, 16_385), run(16_385)), letters(16_385)),
  stored('a run that exceeds its window', hex(stream(10), run(1025)), letters(1025)),
  stored('a run of a stated size that exceeds its window', hex(sized(10, 20_000), run(20_000)), letters(20_000)),
  stored('a compressed block that inflates beyond its window', hex(stream(10), LONG_THEN_SHORT), letters(1505)),

  invalid('a wrong content checksum', hex(CHECKED_FRAME, '00000000')),
  invalid('a missing content checksum', hex(CHECKED_FRAME)),
  invalid('a block that is cut off', hex(FRAME.slice(0, -2))),
  invalid('no last block', hex(stream(21), '28000068656c6c6f')),
  invalid('trailing bytes', hex(FRAME, '0000000000000000')),
  invalid('less content than stated', hex(sized(30, 1506), LONG_THEN_SHORT)),
  invalid('more content than stated', hex(sized(30, 4), HELLO)),

  // zstd-jni misses that a frame is incomplete if it has read it together with the end of the previous one. Ottla has
  // always refused such data, because it is not zstd, and Kafka's verdict depends on the position in its buffer.
  { about: 'a second frame that is cut off', bytes: hex(FRAME, stream(21)), plain: null, isValidInKafka: true },
]
