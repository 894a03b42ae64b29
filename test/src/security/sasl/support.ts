import assert from 'node:assert/strict'
import { pbkdf2Sync } from 'node:crypto'
import type { MetadataRecord } from '#src/metadata/record.js'
import { SCRAM_MECHANISMS, scramKeys, textSalt } from '#src/metadata/scram-keys.js'
import { MetadataState } from '#src/metadata/state/metadata-state.js'
import type { Web, WebRequest } from '#src/runtime/ports.js'
import type { ClientMechanism, LoginStep, SaslPorts, ServerLogin } from '#src/security/sasl/mechanism.js'
import { NodeSasl } from '#src/security/sasl/node-sasl.js'
import type { Disk } from '#storage/disk.js'
import { keepingLogger } from '../../../support/quiet-logger.js'
import { SeededRandom } from '../../../support/random.js'
import { VirtualClock } from '../../../support/virtual-clock.js'
import { nodeConfig } from '../../controller/support.js'

export type Options = Readonly<Record<string, string>>

export const PLAIN_MODULE = 'org.apache.kafka.common.security.plain.PlainLoginModule required'
export const SCRAM_MODULE = 'org.apache.kafka.common.security.scram.ScramLoginModule required'
export const OAUTH_MODULE = 'org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required'
export const SHA_256 = SCRAM_MECHANISMS[0]!

export const mapOf = (options: Options): Map<string, string> => new Map(Object.entries(options))

/** A node with the SASL listener A. */
export function saslConfig(options: Options) {
  return nodeConfig({
    listeners: 'PLAINTEXT://localhost:9092,CONTROLLER://localhost:9093,A://localhost:9094',
    'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,A:SASL_PLAINTEXT',
    ...options,
  })
}

/** Ports in memory, and the metadata of a node. */
export class SaslRig implements SaslPorts {
  readonly clock = new VirtualClock()
  readonly random = new SeededRandom(1)
  readonly logger = keepingLogger()
  readonly systemProperties = new Map<string, string>()
  readonly files = new Map<string, string | Buffer>()
  readonly image = new MetadataState()
  readonly stored: MetadataRecord[] = []
  readonly bootstrap: MetadataRecord[] = []
  readonly requests: WebRequest[] = []
  /** The JSON of the provider's response, or the status of an error. */
  respond: () => object | number = () => 404

  readonly disk = {
    absolute: (path: string) => path,
    fileSize: (path: string) => this.files.get(path)?.length ?? -1,
    readFile: (path: string): Buffer => Buffer.from(this.files.get(path) ?? assert.fail('no such file')),
  } as Disk

  readonly web: Web = {
    request: async request => {
      this.requests.push(request)
      const response = this.respond()
      return { status: typeof response === 'number' ? response : 200, body: Buffer.from(JSON.stringify(response)) }
    },
    pause: ms => this.clock.advance(ms),
  }

  get log(): string {
    return JSON.stringify(this.logger.lines)
  }

  open(options: Options): Promise<NodeSasl> {
    const stored = { storedRecords: () => this.stored, bootstrapRecords: () => this.bootstrap }
    return NodeSasl.open({ config: saslConfig(options), ports: this, image: () => this.image, stored: () => stored })
  }

  publish(...records: MetadataRecord[]): void {
    for (const record of records) this.image.replay(record)
    this.image.setPosition(this.image.offset + 1, 1)
  }
}

export async function converse(server: ServerLogin, mechanism: ClientMechanism): Promise<LoginStep> {
  const client = mechanism.begin()
  let step = await server.step((await client.step(null))!)
  while (step.kind === 'challenge') step = await server.step((await client.step(step.bytes))!)
  if (step.kind === 'success') assert.equal(await client.step(step.bytes), null)
  return step
}

/** The user's name, or the reason of the failure. */
export async function logIn(sasl: NodeSasl, client: ClientMechanism, listener = 'A'): Promise<string> {
  const step = await converse(sasl.listener(listener)!.begin(client.name), client)
  assert.ok(step.kind !== 'challenge')
  return step.kind === 'success' ? step.principal.name : step.reason
}

export function userRecord(name: string, password: string, scram = SHA_256, iterations = 4096): MetadataRecord {
  const salt = textSalt(name)
  const { storedKey, serverKey } = scramKeys(scram, pbkdf2Sync(password, salt, iterations, scram.bytes, scram.hash))
  const value = { name, mechanism: scram.type, salt, storedKey, serverKey, iterations }
  return { type: 'UserScramCredentialRecord', version: 0, value }
}

export function removalRecord(name: string): MetadataRecord {
  return { type: 'RemoveUserScramCredentialRecord', version: 0, value: { name, mechanism: SHA_256.type } }
}

/** A copy in which a random part is replaced by random bytes or by another part. */
export function damaged(random: SeededRandom, bytes: Buffer): Buffer {
  const at = random.below(bytes.length)
  const from = random.below(bytes.length)
  const put = random.pick([random.bytes(random.below(4)), bytes.subarray(from, from + random.below(9))])
  return Buffer.concat([bytes.subarray(0, at), put, bytes.subarray(at + random.pick([0, 1, 1, 5, bytes.length]))])
}
