/** Reads and writes the JSON file format of kafka-reassign-partitions.sh. */

import { DocumentError, positionIn } from '../../base/document.js'
import { parseJsonDocument } from '../../base/json-document.js'
import { Place, shown, suggestion } from '../../base/place.js'
import { decodeText } from '../../config/text-file.js'
import { nameOf } from '../../kafka-client/partitions.js'
import type { WantedReplicas } from './assignments.js'

export interface AssignmentFile {
  readonly assignments: readonly WantedReplicas[]
  /** The position of the `partitions` list in the file, for error messages. */
  readonly place: Place
}

/** In `log_dirs`, this word lets the node choose the directory. */
const ANY = 'any'
const INT32_MAX = 2 ** 31 - 1
const EXAMPLE = '{"topic": "orders", "partition": 0, "replicas": [1, 2]}'
const FIELDS = ['topic', 'partition', 'replicas', 'log_dirs']

/** Parses a reassignment file. Throws a TypeError whose message begins with 'file:line:column'. */
export function parseAssignmentFile(file: string, bytes: Uint8Array): AssignmentFile {
  const text = decodeText(bytes, problem => new Place([], () => file).error(problem)).replace(/\r\n?/g, '\n')
  try {
    expectNoHeadings(text)
    const { value, offsetOf } = parseJsonDocument(text, () => false)
    const root = new Place([], path => positionIn(file, text, offsetOf(path)))
    return { assignments: parseAssignments(value, root), place: root.at('partitions') }
  } catch (error) {
    if (!(error instanceof DocumentError)) throw error
    throw new Place([], () => positionIn(file, text, error.offset)).error(error.message)
  }
}

/** Refuses the raw output of Kafka's script, which has both the current and the proposed assignment. */
function expectNoHeadings(text: string): void {
  const proposed = text.search(/^Proposed partition reassignment/m)
  const heading = proposed >= 0 ? proposed : text.search(/^Current partition replica assignment/m)
  if (heading < 0) return
  const kept = proposed >= 0 ? 'the proposed assignment' : 'the assignment to which you want to return'
  const message = `this is the whole output of kafka-reassign-partitions.sh; keep only the JSON below this line, ${kept}`
  throw new DocumentError(heading, message)
}

function parseAssignments(value: unknown, root: Place): WantedReplicas[] {
  const fields = Object.fromEntries(root.entries(value, `{"partitions": [${EXAMPLE}]}`))
  if (fields.partitions === undefined && fields.topics !== undefined) {
    throw root.error('this file names topics, but not their replicas; to spread topics, use `ottla cluster balance`')
  }
  if ((fields.version ?? 1) !== 1) throw root.at('version').error('expected the number 1')
  const list = root.at('partitions')
  const names = new Set<string>()
  return list.list(fields.partitions).map((entry, at) => {
    const assignment = parseAssignment(entry, list.at(at))
    const name = nameOf(assignment)
    if (names.has(name)) throw list.at(at).error(`${shown(name)} appears twice`)
    names.add(name)
    return assignment
  })
}

function parseAssignment(value: unknown, place: Place): WantedReplicas {
  const fields = Object.fromEntries(place.entries(value, EXAMPLE))
  expectNothingLost(fields, place)
  const topic = place.at('topic').text(fields.topic)
  const partition = parseIndex(fields.partition, place.at('partition'))
  const replicas = parseReplicas(fields.replicas, place.at('replicas'))
  const logDirs = place.at('log_dirs')
  const paths = logDirs.list(fields.log_dirs ?? replicas.map(() => ANY)).map((path, at) => logDirs.at(at).text(path))
  if (paths.length !== replicas.length) {
    throw logDirs.error(`expected a path or "${ANY}" for each replica: ${replicas.length}, not ${paths.length}`)
  }
  return { topic, partition, replicas, directories: paths.map(path => (path === ANY ? null : path)) }
}

/** Refuses misspelled field names and Confluent's `observers`. Other unknown fields are ignored, as in Kafka. */
function expectNothingLost(fields: Readonly<Record<string, unknown>>, place: Place): void {
  const absent = FIELDS.filter(name => fields[name] === undefined)
  for (const name of Object.keys(fields).filter(one => !FIELDS.includes(one))) {
    const hint = suggestion(name, absent)
    if (hint !== '') throw place.at(name).error(`unknown name${hint}`)
  }
  const observers = place.at('observers')
  if (observers.list(fields.observers ?? []).length > 0) throw observers.error("only Confluent's tools place observers")
}

function parseReplicas(value: unknown, place: Place): number[] {
  const replicas = new Set<number>()
  for (const [at, given] of place.list(value).entries()) {
    const id = parseIndex(given, place.at(at))
    if (replicas.has(id)) throw place.at(at).error(`node ${id} appears twice`)
    replicas.add(id)
  }
  if (replicas.size === 0) throw place.error('expected at least one node')
  return [...replicas]
}

function parseIndex(value: unknown, place: Place): number {
  if (typeof value === 'string' && /^\d+$/.test(value)) throw place.error('write the number without quotes')
  return place.integer(value ?? null, 0, INT32_MAX)!
}

/** Formats a reassignment file with one partition per line, so that it is easy to edit and compare. */
export function assignmentText(assignments: readonly WantedReplicas[]): string {
  const entries = assignments.map(({ topic, partition, replicas, directories }, at) => {
    const entry = JSON.stringify({ topic, partition, replicas, log_dirs: directories.map(path => path ?? ANY) })
    return `  ${entry}${at < assignments.length - 1 ? ',' : ''}`
  })
  return ['{"version":1,"partitions":[', ...entries, ']}', ''].join('\n')
}
