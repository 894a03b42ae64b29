/**
 * The section `owns` of a file: the part of the cluster from which `--prune` may remove what the file does not list.
 */
import type { Place } from '../../../base/place.js'
import { OWNER_FIELDS } from './quota-input.js'

/** The fields by which each kind of object can be owned. An entry without a field has the field 'name'. */
const FIELDS = {
  topics: [],
  schemas: [],
  groups: [],
  config: [],
  users: [],
  acls: ['user', 'topic', 'group', 'transactionalId', 'cluster'],
  quotas: OWNER_FIELDS,
} as const

export type Section = keyof typeof FIELDS
export const SECTIONS = Object.keys(FIELDS) as Section[]

export interface OwnedNames {
  readonly section: Section
  /** Null for the entry '*', which matches all objects of the section. */
  readonly field: string | null
  /** A name, or a prefix followed by '*'. */
  readonly pattern: string
  readonly isException: boolean
  readonly place: Place
}

export function parseOwns(given: unknown, root: Place): OwnedNames[] {
  return (Object.entries(root.fields(given, SECTIONS)) as [Section, unknown][]).flatMap(([section, entries]) =>
    (Array.isArray(entries) ? entries : [entries]).map((entry, index) => {
      const place = root.at(section).at(index)
      const fields: readonly string[] = FIELDS[section]
      if (entry === '*') return { section, field: null, pattern: entry, isException: false, place }
      const parts = fields.length === 0 ? [['name', entry]] : Object.entries(place.fields(entry, fields))
      if (parts.length !== 1) throw place.error(`expected one of ${fields.join(', ')} in each entry`)
      const [field, value] = parts[0]!
      const text = field === 'cluster' ? (place.at(field).flag(value) ? '*' : '!*') : place.text(value)
      const pattern = text.replace(field === 'user' ? /^!?(User:)?/ : /^!/, '')
      if (!/^[^*]*.$/.test(pattern)) throw place.error("expected a name, or a prefix with a final '*'")
      // An exception that matches nothing would protect nothing.
      const isTopic = section === 'topics' || field === 'topic'
      if (isTopic ? /[^\w./*-]/.test(pattern) : /^\s|\s$|, /.test(pattern))
        throw place.error('expected one name in each entry, without spaces around it')
      return { section, field, pattern, isException: text.startsWith('!'), place }
    }),
  )
}

export function matchesName(pattern: string, name: string): boolean {
  return pattern.endsWith('*') ? name.startsWith(pattern.slice(0, -1)) : name === pattern
}

/** Answers whether a file owns an object. Without entries, it owns nothing. */
export class Ownership {
  readonly #entries: Partial<Record<Section, OwnedNames[]>>

  constructor(entries: readonly OwnedNames[]) {
    this.#entries = Object.groupBy(entries, ({ section }) => section)
  }

  hasSome(section: Section): boolean {
    return this.#entries[section] !== undefined
  }

  /** `names` is the object's name, or for an ACL or a quota its names by field. */
  has(section: Section, names: string | object): boolean {
    const found = this.#find(section, names)
    return found.length > 0 && !found.some(({ isException }) => isException)
  }

  /** Whether the file owns the object by its whole name, and not only by a prefix. */
  hasByName(section: Section, name: string): boolean {
    return this.has(section, name) && this.#find(section, name).some(({ pattern }) => pattern === name)
  }

  #find(section: Section, names: string | object): OwnedNames[] {
    const byField: Partial<Record<string, string>> = typeof names === 'string' ? { name: names } : names
    return (this.#entries[section] ?? []).filter(
      ({ field, pattern }) => field === null || (byField[field] !== undefined && matchesName(pattern, byField[field])),
    )
  }
}
