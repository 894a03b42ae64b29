import { DocumentError, type ParsedDocument, positionIn } from '../../../base/document.js'
import { parseJsonDocument } from '../../../base/json-document.js'
import { type Path, Place, shown } from '../../../base/place.js'
import { checkBrokerChange } from '../../../config/broker-change.js'
import type { ConfigMap } from '../../../config/layers.js'
import { decodeText } from '../../../config/text-file.js'
import { parseRange } from '../../../metadata/acl/acl-hosts.js'
import { parseAclRule } from '../acl-rules.js'
import type { AclRule } from '../control-types.js'
import { isContent, pathInRecord, withContents } from '../data/json-records.js'
import { parseConfig } from '../data/topic-input.js'
import { completeSeed, type GivenSeed, parseContent, type Seed, type SeedAcl, type SeedUser } from './seed.js'
import type { ScalarForm } from './yaml-document.js'

const MIB = 1024 * 1024
const SEED_BYTES_MAX = 64 * MIB
/** The size limit for YAML seeds. It is low because parsing takes five times as long as for JSON, and much memory. */
const YAML_LENGTH_MAX = 4 * MIB
/** The maximum length of a name. It stays below the 32767 bytes that a string in a Kafka request can hold. */
const NAME_BYTES_MAX = 32_000
const SECTIONS = ['topics', 'schemas', 'records', 'groups', 'config', 'users', 'acls'] as const
/** The options beside a topic's records that are numbers or booleans. */
const TYPED_OPTION = /Version$|^(newTimestamps|allowExpiry|repartition)$/
const RULE_FIELDS = ['user', 'allow', 'deny', 'topic', 'group', 'transactionalId', 'cluster', 'host', 'force'] as const

/** Parses and checks a seed file. Rejects with a TypeError that begins with 'path:line:column'. */
export async function parseSeedFile(file: string, bytes: Uint8Array): Promise<Seed> {
  const refusal = (where: string, message: string): TypeError => new Place([], () => where).error(message)
  if (bytes.length > SEED_BYTES_MAX) throw refusal(file, `a seed file may have at most ${SEED_BYTES_MAX / MIB} MiB`)
  const text = decodeText(bytes, problem => refusal(file, problem)).replace(/\r\n?/g, '\n')
  const positionOf = (offset: number): string => positionIn(file, text, offset)
  try {
    const { value, offsetOf } = await parse(file, text)
    return await completeSeed(seedOf(value, file, new Place([], path => positionOf(offsetOf(path)))))
  } catch (error) {
    throw error instanceof DocumentError ? refusal(positionOf(error.offset), error.message) : error
  }
}

function isJsonFile(file: string): boolean {
  return /\.json$/i.test(file)
}

async function parse(file: string, text: string): Promise<ParsedDocument> {
  if (isJsonFile(file)) return parseJsonDocument(text, isContent)
  if (text.length > YAML_LENGTH_MAX) {
    throw new DocumentError(0, `a YAML file may have at most ${YAML_LENGTH_MAX / MIB} MiB; use a .json file`)
  }
  const { parseYaml } = await import('./yaml-document.js')
  return parseYaml(text, formOf)
}

/** Chooses how the YAML scalar at a path is read. Where text is expected, 007 and 1.10 must keep their spelling. */
function formOf(path: Path): ScalarForm {
  const [section, item, field] = path
  if (section === 'topics') return field === 'config' || typeof item === 'number' ? 'text' : 'value'
  if (section === 'acls') return field === 'cluster' || field === 'force' ? 'value' : 'text'
  if (section !== 'records') return section === 'schemas' ? 'exact' : 'text'
  const inRecord = pathInRecord(path)
  if (inRecord === undefined) return path.length > 3 ? 'exact' : TYPED_OPTION.test(`${field}`) ? 'value' : 'text'
  const [name = '', ...inside] = inRecord
  if (/^(partition|timestamp|offset|\w+SchemaId)$/.test(`${name}`)) return 'value'
  if (name === 'key' || name === 'value') return inside.length === 0 ? 'content' : 'exact'
  const isHeader = `${name}`.startsWith('header')
  return inside.length <= (isHeader ? (typeof inside[1] === 'number' ? 2 : 1) : 0) ? 'text' : 'exact'
}

function seedOf(value: unknown, file: string, place: Place): GivenSeed {
  const unwrap = isJsonFile(file) ? withContents : undefined
  const { config, users, acls, ...sections } = place.fields(value ?? {}, SECTIONS)
  return {
    file,
    place,
    ...parseContent(
      { ...sections, schemas: (unwrap?.({ schemas: sections.schemas }) ?? sections).schemas },
      place,
      unwrap,
    ),
    config: clusterConfigOf(config ?? {}, place.at('config')),
    users: usersOf(users ?? {}, place.at('users')),
    acls: place
      .at('acls')
      .list(acls ?? [])
      .flatMap((rule, index) => ruleOf(rule, place.at('acls').at(index))),
  }
}

function clusterConfigOf(given: unknown, place: Place): ConfigMap {
  const config = parseConfig('broker', given, place)
  for (const entry of config) {
    const problem = checkBrokerChange(new Map([entry]), false, null)
    if (problem !== null) throw place.at(entry[0]).error(`${problem}. Set it in the broker configs of each node.`)
  }
  return config
}

function usersOf(given: unknown, place: Place): SeedUser[] {
  return place.entries(given, "{ alice: 'secret' }").map(([name, password]) => {
    // Keep the user name out of the error. YAML reads the typo { alice:secret } as one name, password included.
    if (typeof password !== 'string' || password === '')
      throw place.unnamed(name).error('a user needs a password, as text')
    expectName(name, place.at(name))
    return { name, password, place: place.at(name) }
  })
}

function ruleOf(given: unknown, place: Place): SeedAcl[] {
  const rule = { ...place.fields(given, RULE_FIELDS) }
  for (const [field, value] of Object.entries(rule)) {
    if (field === 'cluster' || field === 'force') rule[field] = place.at(field).flag(value)
    else for (const name of [value].flat()) expectName(name, place.at(field))
  }
  const range = typeof rule.host === 'string' && rule.host.includes('/') ? parseRange(rule.host) : null
  if (typeof range === 'string') throw place.at('host').error(shown(range))
  try {
    return parseAclRule(rule as AclRule).map(creation => ({ creation, place }))
  } catch (error) {
    throw place.error(shown((error as Error).message))
  }
}

function expectName(name: unknown, place: Place): void {
  if (Buffer.byteLength(place.text(name)) > NAME_BYTES_MAX) throw place.error(`longer than ${NAME_BYTES_MAX} bytes`)
}
