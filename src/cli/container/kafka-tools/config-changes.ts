/** Parses the changes of kafka-configs --alter. Any value may be a password, so no message quotes one. */
import { readFileSync } from 'node:fs'
import { decodeProperties, parseProperties } from '../../../config/properties.js'
import type { ConfigChange } from '../../../kafka-client/admin/configs.js'
import { usage } from '../../../kafka-client/failure.js'
import { SCRAM_ITERATIONS_MAX, SCRAM_ITERATIONS_MIN } from '../../../metadata/scram-keys.js'
import type { ToolArguments } from './tool.js'

const NAME = /^[$\w.-]+$/
/** One `name=value` or `name=[value]`. The brackets close at the first `]` that ends the list or precedes a name. */
const PAIR = /\s*([$\w.-]+)\s*=\s*(?:\[(.*?)\]\s*(?=,?\s*$|,\s*[$\w.-]+\s*=)|([^,=[\]]*))(?:,\s*|$)/gsy

/** Throws Failure if there is no change, or if one is malformed. */
export function changesOf(args: ToolArguments): ConfigChange[] {
  args.expectNoneWith('add-config', 'add-config-file')
  const [text, path] = [args.one('add-config'), args.one('add-config-file')]
  const added = path === undefined ? parseAdded(text ?? '') : readAdded(path)
  const deleted = new Set(args.all('delete-config').flatMap(list => list.split(',').map(name => name.trim())))
  if (![...deleted].every(name => NAME.test(name))) throw usage('--delete-config expects names, without values')
  const both = [...deleted].find(name => added.has(name))
  if (both !== undefined) throw usage(`${both} cannot be both added and deleted`)
  if (added.size + deleted.size === 0) throw usage('--alter needs --add-config, --add-config-file or --delete-config')
  return [...added, ...[...deleted].map(name => [name, null] as const)].map(([name, value]) => ({ name, value }))
}

function parseAdded(text: string): ReadonlyMap<string, string> {
  const pairs = [...text.matchAll(PAIR)]
  if (pairs.map(([whole]) => whole).join('') !== text) {
    throw usage('--add-config expects name=value,name=value. Write a value that has a comma or = as name=[value]')
  }
  return new Map(pairs.map(([, name, grouped, plain]) => [name!, (grouped ?? plain!).trim()]))
}

function readAdded(path: string): ReadonlyMap<string, string> {
  let text: string
  try {
    text = decodeProperties(readFileSync(path))
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException
    throw usage(`cannot read the file of --add-config-file: ${code ?? message}`)
  }
  const file = parseProperties(text, path)
  if (file.ok && [...file.properties.keys()].every(name => NAME.test(name))) return file.properties
  throw usage(`${path} is not a properties file of configs; write a backslash as \\\\`)
}

/** Parses `iterations=8192,password=secret`. As in Kafka, all that follows `password=` is the password. */
export function parseCredential(mechanism: string, text: string): { iterations: number; password: string } {
  // A properties file keeps the brackets that --add-config removes.
  const [, count = '-1', password] =
    /^(?:iterations=(-?\d+),)?password=(.+)$/.exec(text.replace(/^\[(.*)\]$/, '$1')) ?? []
  if (password === undefined) {
    throw usage(`expected ${mechanism}=[password=PASSWORD] or ${mechanism}=[iterations=NUMBER,password=PASSWORD]`)
  }
  const iterations = count === '-1' ? SCRAM_ITERATIONS_MIN : Number(count)
  if (iterations >= SCRAM_ITERATIONS_MIN && iterations <= SCRAM_ITERATIONS_MAX) return { iterations, password }
  throw usage(`the iterations of ${mechanism} must be from ${SCRAM_ITERATIONS_MIN} to ${SCRAM_ITERATIONS_MAX}`)
}
