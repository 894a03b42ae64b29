import { complain, complainOfUsage } from '../../output.js'
import { mirror } from './mirror.js'
import { Pod } from './settings.js'
import { shrink } from './shrink.js'
import { place, start } from './start.js'
import { stop } from './stop.js'
import { backup } from './subcommands.js'

const STEPS = new Map(Object.entries({ place, start, stop, shrink, backup, mirror }))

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
