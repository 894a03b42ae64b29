/** Carries out a plan on any Kafka cluster. It keeps no state: after an interruption, the next plan has the rest. */

import type { Environment } from '../../config/sources.js'
import { isOwnCredential, sortForChange } from '../../kafka-client/admin/users.js'
import type { Client } from '../../kafka-client/client.js'
import type { RegistryAccess } from '../../serde/registry/registry-calls.js'
import { readPassword } from './file/user-input.js'
import { type ClusterState, type Step, stepsOf } from './plan.js'
import { changeRegistry, isForRegistry } from './schema-steps.js'
import { type StepTarget, sendSteps } from './send-steps.js'

export interface ApplyOptions {
  readonly client: Client
  readonly registry: RegistryAccess | null
  readonly env: Environment
  /** Accepts lock-outs, and names and passwords that look mistaken. */
  readonly force?: boolean | undefined
}

export function targetOf({ client, env, force }: ApplyOptions, onDone: StepTarget['onDone']): StepTarget {
  return {
    timeoutMs: client.brokerTimeoutMs,
    force,
    send: (api, request) => client.toController(api.name, api, request, () => []),
    retrying: attempt => client.retrying(attempt),
    passwordOf: user => readPassword(user, env),
    onDone,
  }
}

export async function carryOut(
  steps: readonly Step[],
  state: ClusterState,
  options: ApplyOptions,
  onDone: StepTarget['onDone'],
): Promise<void> {
  const { client, registry } = options
  const target = targetOf(options, onDone)
  // The client cannot log in again after a change of its own credential, so that comes last of all.
  const own = stepsOf(steps, 'setPassword', 'deletePassword').filter(({ name: user, mechanisms }) =>
    mechanisms.some(({ name: mechanism }) => isOwnCredential(client, { user, mechanism })),
  )
  const registered = new Map(state.registered)
  let waiting: Step[] = []
  for (const step of steps.filter(step => !own.some(other => other === step))) {
    if (!isForRegistry(step)) {
      waiting.push(step)
      continue
    }
    await sendSteps(target, waiting, 'apply')
    waiting = []
    await changeRegistry(registry!, step, registered)
    onDone([step])
  }
  for (const step of own) {
    const rows = await sortForChange(
      client,
      step.mechanisms.map(scram => ({ user: step.name, mechanism: scram.name, scram })),
      true,
    )
    waiting.push({ ...step, mechanisms: rows.map(({ scram }) => scram) })
  }
  await sendSteps(target, waiting, 'apply')
}
