/**
 * Compares Ottla's reading of .proto text with protoc's. protoc compiles the original, and each form in which Ottla
 * serves it. All must give the same descriptor.
 */
import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { BinaryReader, BinaryWriter, WireType } from '@bufbuild/protobuf/wire'
import { protobufFormat } from '#src/serde/formats/protobuf/format.js'
import { check, type SuiteContext, temporaryFolder } from '../../harness/checks.js'
import { runOrThrow } from '../../harness/process.js'
import { SeededRandom } from '../../support/random.js'
import { pythonPackages } from '../cache.js'
import { versions } from '../versions.js'
import { RandomLiterals } from './random-literals.js'

const FIELDS_PER_FILE = 600
/** The name that a served descriptor has. */
const FILE = 'default'

export async function checkLiterals(context: SuiteContext, firstSeed: number, files: number): Promise<void> {
  const python = await pythonPackages('protoc', { 'grpcio-tools': versions.grpcioTools })
  const protoc = new Protoc(python, temporaryFolder(context, 'protoc'))
  for (let seed = firstSeed; seed < firstSeed + files; seed++) {
    await check(context, `the literals of seed ${seed} are served as protoc reads them`, () =>
      compare(protoc, new RandomLiterals(new SeededRandom(seed)).file(FIELDS_PER_FILE)),
    )
  }
}

async function compare(protoc: Protoc, text: string): Promise<void> {
  const descriptor = await protoc.compile(text)
  const expected = await protoc.describe(descriptor)
  const [ofText, ofDescriptor] = [protobufFormat.parse(text), protobufFormat.parse(descriptor.toString('base64'))]
  const forms = {
    'the stored text': () => protoc.compile(ofText.text),
    'the normalized text': () => protoc.compile(ofText.normalized()),
    'the descriptor': () => protoc.rebuild(Buffer.from(ofText.formatted('serialized'), 'base64')),
    "the text of protoc's descriptor": () => protoc.compile(ofDescriptor.text),
  }
  const differences: string[] = []
  for (const [form, build] of Object.entries(forms)) {
    const actual = await protoc.describe(await build())
    for (const index of [...expected.keys()].filter(each => actual[each] !== expected[each]).slice(0, 3)) {
      const source = new RegExp(` ${/"(f\d+)"/.exec(expected[index]!)?.[1]} = .*?\\];`, 's').exec(text)?.[0] ?? ''
      differences.push(`In ${form}:${source}\n  protoc: ${expected[index]}\n  Ottla:  ${actual[index]}`)
    }
    assert.equal(actual.length, expected.length, `${form} has other declarations\n${differences.join('\n')}`)
  }
  assert.ok(differences.length === 0, differences.join('\n'))
}

class Protoc {
  readonly #python: string
  readonly #folder: string

  constructor(python: string, folder: string) {
    this.#python = python
    this.#folder = folder
  }

  /** Returns the FileDescriptorProto of a text. */
  async compile(text: string): Promise<Buffer> {
    writeFileSync(join(this.#folder, FILE), text)
    await this.#run(['-I.', '-oout.pb', FILE])
    return this.#output()
  }

  /** Validates a descriptor, and gives its default values protoc's spelling. */
  async rebuild(descriptor: Buffer): Promise<Buffer> {
    await this.#run(['-I.', '-oimports.pb', 'google/protobuf/descriptor.proto'])
    const imports = readFileSync(join(this.#folder, 'imports.pb'))
    writeFileSync(join(this.#folder, 'in.pb'), Buffer.concat([imports, setOf(descriptor)]))
    await this.#run(['--descriptor_set_in=in.pb', '-oout.pb', FILE])
    return this.#output()
  }

  /** Prints a descriptor with one line for each declaration. The last compiled text declares its custom options. */
  async describe(descriptor: Buffer): Promise<string[]> {
    const printed = await this.#run(['-I.', '--decode=google.protobuf.FileDescriptorProto', FILE], descriptor)
    return printed
      .replace(/^ *options \{\n *\}\n/gm, '')
      .split(/\n(?= {0,2}\w+ \{)/)
      .map(declaration => declaration.replace(/\n */g, ' '))
  }

  #output(): Buffer {
    const reader = new BinaryReader(readFileSync(join(this.#folder, 'out.pb')))
    reader.tag()
    return Buffer.from(reader.bytes())
  }

  async #run(args: string[], input?: Buffer): Promise<string> {
    const options = { cwd: this.#folder, ...(input && { input }) }
    return (await runOrThrow(this.#python, ['-m', 'grpc_tools.protoc', ...args], options)).stdout
  }
}

function setOf(descriptor: Buffer): Uint8Array {
  return new BinaryWriter().tag(1, WireType.LengthDelimited).bytes(descriptor).finish()
}
