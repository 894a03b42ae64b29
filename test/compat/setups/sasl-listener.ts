/** Gives the settings of the SASL listener A, and logins at it, to Kafka's classes and to Ottla's. */
import { createHash, createHmac, pbkdf2Sync } from 'node:crypto'
import { MetadataState } from '#src/metadata/state/metadata-state.js'
import { silentLogger } from '#src/runtime/logger.js'
import { createNodeClock } from '#src/runtime/node/clock.js'
import { createNodeRandom } from '#src/runtime/node/random.js'
import { processProperties } from '#src/runtime/node/system-properties.js'
import { createNodeWeb } from '#src/runtime/node/web.js'
import type { ListenerMechanisms, SaslPorts } from '#src/security/sasl/mechanism.js'
import { NodeSasl } from '#src/security/sasl/node-sasl.js'
import { parseServerFirst } from '#src/security/sasl/scram/messages.js'
import { SaslSettings } from '#src/security/sasl/settings.js'
import { nodeDisk } from '#storage/system/node-disk.js'
import { closing } from '../../harness/checks.js'
import { mapOf, type Options, saslConfig, userRecord } from '../../src/security/sasl/support.js'
import { askKafkaCode } from './kafka-code.js'
import type { Outcome } from './part.js'

const SCRAM_PASSWORD = 'secret'

export interface Login {
  readonly name: string
  readonly mechanism: string
  /** The first message of the client. */
  readonly message: string
  /** What a SCRAM client puts after the nonce in its final message. */
  readonly finalExtensions?: string
}

export interface Setup {
  readonly name: string
  readonly options: Options
  /** Java's system properties. */
  readonly properties?: Options
  /** The users of SCRAM-SHA-256. */
  readonly scramUsers?: readonly string[]
  readonly logins?: readonly Login[]
}

interface LoginResult {
  readonly user?: string
  readonly reason?: string
}

interface Result {
  /** Why the listener does not start. */
  readonly error?: string
  readonly logins?: readonly LoginResult[]
  /** The passwords of PLAIN by user, if that mechanism is enabled. */
  readonly users?: Options
  /** The name and the password with which the node logs in at others with PLAIN. */
  readonly own?: readonly string[]
}

export const DOES_NOT_START = 'does not start'

/** Returns one outcome for each login, or one for the start if a set-up has no logins. */
export async function compareListeners(setups: readonly Setup[]): Promise<Outcome[]> {
  const kafkaResults = await askKafkaCode<Result>('SaslListener.java', setups)
  const outcomes: Outcome[] = []
  for (const [index, setup] of setups.entries()) {
    const kafka = kafkaResults[index]!
    const ottla = await runOttla(setup).catch((error: Error): Result => ({ error: error.message }))
    const add = (name: string, textOf: (result: Result) => string, reasonOf: (result: Result) => unknown): void => {
      const [ofKafka, ofOttla] = [kafka, ottla].map(result => result.error ?? reasonOf(result) ?? '')
      outcomes.push({
        name,
        kafka: textOf(kafka),
        ottla: textOf(ottla),
        details: `Kafka: ${ofKafka}\nOttla: ${ofOttla}`,
      })
    }
    if (setup.logins === undefined) add(setup.name, startText, () => null)
    for (const [at, { name }] of (setup.logins ?? []).entries()) {
      add(
        `${setup.name}: ${name}`,
        result => loginText(result.logins?.[at]),
        result => result.logins?.[at]?.reason,
      )
    }
  }
  return outcomes
}

function startText({ error, users = {}, own }: Result): string {
  if (error !== undefined) return DOES_NOT_START
  return `starts with the users ${JSON.stringify(Object.entries(users).sort())}, and logs in as ${JSON.stringify(own)}`
}

function loginText(login: LoginResult | undefined): string {
  if (login === undefined) return DOES_NOT_START
  return login.user === undefined ? 'refuses' : `accepts ${JSON.stringify(login.user)}`
}

async function runOttla({ options, properties = {}, scramUsers = [], logins = [] }: Setup): Promise<Result> {
  const predefined = processProperties()
  const given = mapOf(properties)
  const ports: SaslPorts = {
    clock: createNodeClock(),
    random: createNodeRandom(),
    disk: nodeDisk(),
    logger: silentLogger,
    web: createNodeWeb(),
    systemProperties: { get: name => given.get(name) ?? predefined.get(name) },
  }
  const image = new MetadataState()
  for (const user of scramUsers) image.replay(userRecord(user, SCRAM_PASSWORD))
  image.setPosition(1, 1)
  const config = saslConfig(options)
  const stored = () => ({ storedRecords: () => [], bootstrapRecords: () => [] })
  using sasl = closing(await NodeSasl.open({ config, ports, image: () => image, stored }))
  const listener = sasl.listener('A')!
  const results: LoginResult[] = []
  for (const login of logins) results.push(await logIn(listener, login))
  if (!listener.names.includes('PLAIN')) return { logins: results }
  const source = { options: config.effective, staticOptions: config.effective, listenerName: 'A' }
  const settings = new SaslSettings({ ...source, mechanism: 'PLAIN', mechanismOption: '' }, ports)
  const own = ['username', 'password'].flatMap(key => settings.jaas.get(key) ?? [])
  return {
    logins: results,
    users: Object.fromEntries(settings.jaasWithPrefix('user_')),
    own: own.length === 2 ? own : [],
  }
}

async function logIn(listener: ListenerMechanisms, login: Login): Promise<LoginResult> {
  const server = listener.begin(login.mechanism)
  let step = await server.step(Buffer.from(login.message))
  if (step.kind === 'challenge' && login.mechanism.startsWith('SCRAM')) {
    step = await server.step(Buffer.from(scramFinal(login, step.bytes)))
  }
  if (step.kind === 'success') return { user: step.principal.name }
  return { reason: step.kind === 'failure' ? step.reason : (step.refusal ?? '') }
}

/** The final message of a client that follows RFC 5802. */
function scramFinal({ message, finalExtensions = '' }: Login, challenge: Buffer): string {
  const { nonce, salt, iterations } = parseServerFirst(challenge)!
  const header = /^[^,]*,[^,]*,/.exec(message)![0]
  const start = `c=${Buffer.from(header).toString('base64')},r=${nonce}${finalExtensions}`
  const salted = pbkdf2Sync(SCRAM_PASSWORD, salt, iterations, 32, 'sha256')
  const key = createHmac('sha256', salted).update('Client Key').digest()
  const transcript = `${message.slice(header.length)},${challenge},${start}`
  const signature = createHmac('sha256', createHash('sha256').update(key).digest()).update(transcript).digest()
  return `${start},p=${Buffer.from(key.map((byte, index) => byte ^ signature[index]!)).toString('base64')}`
}
