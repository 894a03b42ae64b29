import { complain, complainOfUsage } from '../../output.js'
import { Pod } from './settings.js'

/** Steps are loaded on demand, so that the issuer, which runs beside every node, holds no broker in memory. */
const STEPS = new Map<string, (pod: Pod) => Promise<number>>([
  ['place', async pod => (await import('./start.js')).place(pod)],
  ['issue', async pod => (await import('./issue.js')).issue(pod)],
  ['start', async pod => (await import('./start.js')).start(pod)],
  ['stop', async pod => (await import('./stop.js')).stop(pod)],
  ['shrink', async pod => (await import('./shrink.js')).shrink(pod)],
  ['backup', async pod => (await import('./subcommands.js')).backup(pod)],
  ['mirror', async pod => (await import('./mirror.js')).mirror(pod)],
])

/** `ottla pod STEP`, which the containers and hooks of the Helm chart run. Resolves with the exit status. */
export async function runStep(name: string, pod = new Pod()): Promise<number> {
  const step = STEPS.get(name)
  if (step === undefined) return complainOfUsage([`pod ${name}: allowed are ${[...STEPS.keys()].join(', ')}`])
  try {
    return await step(pod)
  } catch (error) {
    return complain([(error as Error).message])
  }
}
