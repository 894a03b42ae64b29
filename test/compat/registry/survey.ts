import assert from 'node:assert/strict'
import { demand, jsonOrText, send } from './exchange.js'
import { get, grown, lookUp, register } from './script/step.js'

/** What a registry serves for a subject, reduced to the fields that all registries have. */
export interface SubjectContent {
  readonly subject: string
  readonly level: string
  readonly mode: string
  readonly versions: readonly VersionContent[]
}

interface VersionContent {
  readonly version: number
  readonly id: number
  readonly isDeleted: boolean
  readonly schemaType: string
  /** Parsed if it is JSON, because Karapace sorts the keys. */
  readonly schema: unknown
  readonly references: unknown
  readonly metadata: unknown
}

/** Reads all subjects, also deleted ones. */
export async function survey(url: string): Promise<SubjectContent[]> {
  const contents: SubjectContent[] = []
  for (const subject of (await demand(url, get('/subjects?deleted=true'))).sort()) {
    const name = encodeURIComponent(subject)
    const path = `/subjects/${name}/versions`
    const live = await send(url, get(path))
    const versions: VersionContent[] = []
    for (const version of await demand(url, get(`${path}?deleted=true`))) {
      const found = await demand(url, get(`${path}/${version}?deleted=true`))
      const { id, schemaType = 'AVRO', references = [], metadata = null } = found
      const isDeleted = live.status !== 200 || !live.body.includes(version)
      versions.push({ version, id, isDeleted, schemaType, schema: jsonOrText(found.schema), references, metadata })
    }
    const { compatibilityLevel: level = null } = await demand(url, get(`/config/${name}?defaultToGlobal=true`))
    const { mode } = await demand(url, get(`/mode/${name}?defaultToGlobal=true`))
    contents.push({ subject, level, mode, versions })
  }
  return contents
}

/** Checks that a registry serves what another one wrote, recognizes its schemas, and continues its versions and ids. */
export async function assertTakesOver(url: string, contents: readonly SubjectContent[]): Promise<void> {
  assert.deepEqual(await survey(url), contents)
  const versionsOf = (name: string) => contents.find(({ subject }) => subject === name)!.versions
  for (const subject of ['users', 'notes-JSON', 'notes-PROTOBUF', 'protobuf-item']) {
    const { id, schema, schemaType, references } = versionsOf(subject)[0]!
    const body = { schemaType, references, schema: typeof schema === 'string' ? schema : JSON.stringify(schema) }
    assert.equal((await demand(url, lookUp(subject, body))).id, id, `look-up in ${subject}`)
    assert.equal((await demand(url, register(subject, body))).id, id, `registration in ${subject}`)
  }
  const version = versionsOf('users').length + 1
  const { id } = await demand(url, register('users', grown('User', version)))
  assert.ok(
    contents.every(({ versions }) => versions.every(old => old.id < id)),
    `id ${id} is not new`,
  )
  assert.equal((await demand(url, get('/subjects/users/versions/latest'))).version, version)
}
