import { readFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { kindOf, Place } from '../base/place.js'
import type { ControlOptions } from './control-options.js'
import { type Seed, seedOfArguments } from './controls/seed/seed.js'
import type { SeedFileOptions } from './controls/seed/seed-file.js'

/** Builds the seed of `startBroker` or `startCluster` from their option `seed`, or else from the other options. */
export async function readSeed(options: ControlOptions): Promise<Seed> {
  const { seed } = options
  if (seed === undefined) return await seedOfArguments(options)
  const place = new Place(['seed'])
  const other = (['topics', 'schemas', 'records', 'groups'] as const).find(name => options[name] !== undefined)
  if (other !== undefined) throw place.error(`cannot be combined with ${other}; put them into the seed file`)
  if (kindOf(seed) === 'URL') return await readSeedFile(fileURLToPath(String(seed)))
  if (typeof seed !== 'string' || seed === '') throw place.error('expected the path or URL of a seed file')
  return await readSeedFile(seed)
}

export async function readSeedFile(path: string, options?: SeedFileOptions): Promise<Seed> {
  let bytes: Buffer
  try {
    bytes = readFileSync(path)
  } catch (error) {
    throw new Error(`cannot read the seed file ${path}: ${(error as Error).message}`, { cause: error })
  }
  return await (await import('./controls/seed/seed-file.js')).parseSeedFile(path, bytes, options)
}
