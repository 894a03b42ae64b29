import { findOrBuild } from '../releases/builds.js'
import { type Kind, ottla, ottlaOf } from './brokers.js'

/** Returns the brokers that the flag `--beside` adds to a comparison. */
export async function kindsBeside(source: string | undefined): Promise<Kind[]> {
  return source === undefined ? [] : [ottlaOf('Earlier', (await findOrBuild(source)).main, ottla.port + 50)]
}
