import { readFileSync } from 'node:fs'
import type { ProviderSources } from '../../config/providers.js'

/** The files and variables of this process, for `config.providers`. */
export function nodeProviderSources(): ProviderSources {
  return { environment: process.env, readFile: path => readFileSync(path) }
}
