/** Checks the generated parts of docs/reference/compatibility.md. `UPDATE=1 npm test -- docs-compatibility` rewrites them. */
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import { APIS } from '#protocol/messages/index.js'
import type { NodeServices } from '#src/broker/network/serving.js'
import { brokerHandlers } from '#src/handlers/broker.js'
import { controllerHandlers } from '#src/handlers/controller.js'
import { supportedFeatures } from '#src/metadata/supported-features.js'
import { advertisedApis, servedApis } from '#src/request/api-table.js'
import { expectBetween } from './harness/generated-text.js'

const FILE = 'docs/reference/compatibility.md'
const tables = { broker: brokerHandlers, controller: controllerHandlers }
const kinds = ['broker', 'controller'] as const

const advertised = (kind: (typeof kinds)[number]) =>
  advertisedApis<NodeServices>(tables[kind], { unstableVersions: false })

const API_PLACES = { broker: 'Brokers', 'broker,controller': 'Brokers and controllers', controller: 'Controllers' }

function apiLists(): string {
  const listOf = ([listeners, place]: [string, string]) => {
    const entries = APIS.flatMap(api => {
      const on = kinds.filter(kind => advertised(kind).some(({ apiKey }) => apiKey === api.key))
      if (on.join() !== listeners) return []
      const { minVersion, maxVersion } = advertised(on[0]!).find(({ apiKey }) => apiKey === api.key)!
      const note = minVersion < api.versions.from ? ` (served from ${api.versions.from}, as in Kafka)` : ''
      return [`${api.name} ${minVersion}-${maxVersion}${note}`]
    })
    return `**${place} serve:**\n${entries.join(',\n')}.`
  }
  return Object.entries(API_PLACES).map(listOf).join('\n\n')
}

function featureTable(): string {
  const rows = supportedFeatures.map(({ name, min, max, reason }) => `| ${name} | ${min}-${max} | ${reason} |`)
  return ['| feature | levels | why |', '|---|---|---|', ...rows].join('\n')
}

test('the lists of supported APIs are those of the handlers', () => expectBetween(FILE, 'apis', apiLists()))

test('the table of features is that of the code', () => expectBetween(FILE, 'features', featureTable()))

test('every API and version that is advertised has a handler and is documented', () => {
  const page = readFileSync(FILE, 'utf8')
  for (const kind of kinds) {
    const served = servedApis<NodeServices>(tables[kind], kind, false)
    for (const { apiKey, minVersion, maxVersion } of advertised(kind)) {
      const entry = served[apiKey]
      assert.ok(entry !== undefined, `API ${apiKey} is advertised on ${kind} listeners and not served`)
      for (let version = Math.max(minVersion, entry.api.versions.from); version <= maxVersion; version++) {
        assert.ok(version >= entry.versionMin && version <= entry.versionMax, `${entry.api.name} ${version}`)
      }
      assert.match(page, new RegExp(`^${entry.api.name} ${minVersion}-${maxVersion}[ ,.]`, 'm'))
    }
  }
})
