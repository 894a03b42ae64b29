import { dirname } from 'node:path'
import { DocumentError, type ParsedDocument, positionIn } from '../../../base/document.js'
import { parseJsonDocument } from '../../../base/json-document.js'
import { type Path, Place } from '../../../base/place.js'
import { checkBrokerChange } from '../../../config/broker-change.js'
import type { ConfigMap } from '../../../config/layers.js'
import { decodeText } from '../../../config/text-file.js'
import { parseAcls } from '../../../tools/apply/file/acl-rules.js'
import { parseOwns } from '../../../tools/apply/file/ownership.js'
import { parseQuotas } from '../../../tools/apply/file/quota-input.js'
import { parseConfig } from '../../../tools/apply/file/topic-input.js'
import { parseUsers } from '../../../tools/apply/file/user-input.js'
import { isContent, pathInRecord, withContents } from '../data/json-records.js'
import type { SeedSubjects } from '../schemas/subjects.js'
import { completeSeed, type GivenSeed, parseContent, type Seed } from './seed.js'
import type { ScalarForm } from './yaml-document.js'

const MIB = 1024 * 1024
const SEED_BYTES_MAX = 64 * MIB
/** The size limit for YAML seeds. It is low because parsing takes five times as long as for JSON, and much memory. */
export const YAML_LENGTH_MAX = 4 * MIB
const SECTIONS = [
  'topics',
  'schemas',
  'records',
  'groups',
  'config',
  'users',
  'acls',
  'quotas',
  'owns',
  '$schema',
] as const
/** The options beside a topic's records that are numbers or booleans. */
const TYPED_OPTION = /Version$|^(newTimestamps|allowExpiry|repartition)$/

export interface SeedFileOptions {
  /** Takes only the names of the topics from the section `records`. */
  readonly skipsRecords?: boolean
  /** The subjects of earlier files, which schemas may reference. */
  readonly earlier?: SeedSubjects
}

/** Parses and checks a seed file. Rejects with a TypeError that begins with 'path:line:column'. */
export async function parseSeedFile(file: string, bytes: Uint8Array, options: SeedFileOptions = {}): Promise<Seed> {
  const refusal = (where: string, message: string): TypeError => new Place([], () => where).error(message)
  if (bytes.length > SEED_BYTES_MAX) throw refusal(file, `a seed file may have at most ${SEED_BYTES_MAX / MIB} MiB`)
  const text = decodeText(bytes, problem => refusal(file, problem)).replace(/\r\n?/g, '\n')
  const positionOf = (offset: number): string => positionIn(file, text, offset)
  try {
    const { value, offsetOf } = await parse(file, text)
    const place = new Place([], path => positionOf(offsetOf(path)))
    return await completeSeed(seedOf(value, file, place, options), options.earlier)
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

function seedOf(value: unknown, file: string, place: Place, { skipsRecords }: SeedFileOptions): GivenSeed {
  const unwrap = isJsonFile(file) ? withContents : undefined
  const all = place.fields(value ?? {}, SECTIONS)
  const { config, users, acls, quotas, owns } = all
  const { schemas } = unwrap?.({ schemas: all.schemas }) ?? all
  return {
    file,
    place,
    sections: SECTIONS.filter(name => name !== '$schema' && all[name] != null),
    ...parseContent({ ...all, schemas }, place, skipsRecords ? () => [] : unwrap),
    cluster: { name: '', config: clusterConfigOf(config ?? {}, place.at('config')), place },
    users: parseUsers(users ?? {}, place.at('users'), dirname(file)),
    acls: parseAcls(acls ?? [], place.at('acls')),
    quotas: parseQuotas(quotas ?? [], place.at('quotas')),
    owns: parseOwns(owns ?? {}, place.at('owns')),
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
