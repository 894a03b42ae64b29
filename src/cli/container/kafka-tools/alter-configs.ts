/** kafka-configs --alter. */
import { type ConfigChange, changeAtController, withOptionHint } from '../../../kafka-client/admin/configs.js'
import { DEFAULT_NAME, quotaResource } from '../../../kafka-client/admin/quotas.js'
import {
  credentials,
  deleteCredential,
  describeUnchanged,
  expectNewUser,
  findOwnLockout,
  setPassword,
  sortForChange,
} from '../../../kafka-client/admin/users.js'
import type { Client } from '../../../kafka-client/client.js'
import { Failure, nullIfFailure, usage } from '../../../kafka-client/failure.js'
import { SCRAM_MECHANISMS } from '../../../metadata/scram-keys.js'
import { printable } from '../../../runtime/text.js'
import { findResource, warnOfChanges } from '../../admin/configs.js'
import type { Terminal } from '../../admin/terminal.js'
import { changesOf, parseCredential } from './config-changes.js'
import type { ToolArguments, ToolTask } from './tool.js'

type ResourceType = 'topic' | 'broker' | 'group'
export type EntityType = ResourceType | 'user' | 'client' | 'ip'

/** The name '' selects the default entity, and undefined selects all. */
export interface Entity<Type = EntityType> {
  readonly type: Type
  readonly name: string | undefined
}

type Change = (client: Client, terminal: Terminal) => Promise<void>

/** `entities` is one entity, or a user and a client. */
export function alter(args: ToolArguments, entities: readonly Entity[]): ToolTask {
  if (entities.some(({ name }) => name === undefined)) throw usage('--alter needs a name for each entity type')
  const { type, name = '' } = entities[0]!
  const changes = changesOf(args)
  const isToControllers = args.has('bootstrap-controller')

  let change: Change
  if (changes.some(one => /^SCRAM/i.test(one.name))) {
    if (type !== 'user' || name === '' || entities.length > 1) throw usage('a SCRAM credential needs one named user')
    change = changeCredentials(name, changes, args.has('force'))
  } else if (type === 'user' || type === 'client' || type === 'ip') {
    if (isToControllers) throw usage('quotas need --bootstrap-server')
    change = changeQuotas(entities, changes)
  } else change = changeResource(type, name, changes, isToControllers)

  const subject = name === '' ? `default config for ${type}s in the cluster` : `config for ${type} ${name}`
  return {
    run: (client, _, terminal) => change(client, terminal).then(() => [printable(`Completed updating ${subject}.`)]),
  }
}

/**
 * Checks all credentials, and then sends one request for each. Kafka's tool sends them together, which a KRaft
 * controller refuses, although many scripts from the time of ZooKeeper set both mechanisms in one command.
 */
function changeCredentials(user: string, changes: readonly ConfigChange[], force: boolean): Change {
  const steps = changes.map(({ name, value }) => {
    const mechanism = SCRAM_MECHANISMS.find(one => one.name === name)
    if (mechanism !== undefined) return { mechanism, credential: value === null ? null : parseCredential(name, value) }
    const names = SCRAM_MECHANISMS.map(one => one.name).join(' or ')
    throw usage(`${name} is not ${names}, and other configs need a command of their own`)
  })
  return async (client, terminal) => {
    const rows = steps.map(step => ({ user, mechanism: step.mechanism.name, step }))
    const before = (await credentials(client).catch(nullIfFailure))?.filter(row => row.user === user) ?? []
    const deleted = rows.filter(({ step }) => step.credential === null)
    const lockout = force ? null : await findOwnLockout(client, deleted, [...before, ...rows])
    if (lockout !== null) throw new Failure(`nothing was changed: ${lockout}. If you mean it, add --force`)

    if (steps.some(({ credential }) => /,\s*iterations=\d+$/.test(credential?.password ?? ''))) {
      const doubt = 'all that follows password= is the password. Write the iterations before it'
      if (!force) await expectNewUser(client, user, doubt)
      terminal.note(`Warning: ${doubt}.`)
    }

    for (const { step } of await sortForChange(client, rows)) {
      const { mechanism, credential } = step
      if (credential === null) {
        await deleteCredential(client, { user, mechanism: mechanism.name })
        continue
      }
      await setPassword(client, user, credential.password, mechanism, credential.iterations)
    }
    // Scripts create a user with one command for each mechanism, which deserves no warning.
    const replaced = rows.some(({ mechanism }) => before.some(row => row.mechanism === mechanism)) ? rows : []
    for (const line of describeUnchanged(client, replaced, before)) terminal.note(line)
  }
}

function changeQuotas(entities: readonly Entity[], changes: readonly ConfigChange[]): Change {
  const owner = Object.fromEntries(entities.map(({ type, name }) => [type, name || DEFAULT_NAME]))
  return async client => {
    const quotas = quotaResource(client, owner)
    const existing = (await quotas.read()).map(({ name }) => name)
    const absent = changes.filter(({ name, value }) => value === null && !existing.includes(name))
    if (absent.length > 0) throw new Failure(`Invalid config(s): ${absent.map(({ name }) => name).join()}`)
    await quotas.change(changes, false)
  }
}

function changeResource(
  type: ResourceType,
  name: string,
  changes: readonly ConfigChange[],
  isToControllers: boolean,
): Change {
  if (type === 'broker' && !/^\d*$/.test(name)) throw usage(`'${name}' is not a broker id`)
  if (type !== 'broker' && name === '') throw usage(`there is no default ${type}`)
  if (isToControllers) return client => changeAtController(client, type, name, changes)
  const options = name === '' ? { cluster: true } : { [type]: type === 'broker' ? Number(name) : name }
  return async (client, terminal) => {
    const resource = await findResource(client, options)
    await resource.change(changes, false).catch(error => {
      throw type === 'topic' ? withOptionHint(error, changes) : error
    })
    // The change is made, so a failed search for warnings must not fail the command.
    await warnOfChanges({ client, terminal }, resource, changes).catch(nullIfFailure)
  }
}
