import assert from 'node:assert/strict'
import { test } from 'node:test'
import { migrateManifest, type StoredManifest, toStoredManifest } from '#src/tools/backup/format/migration.js'

test('a manifest of the first release gets defaults, and its selection stays unknown', () => {
  assert.deepEqual(migrateManifest({ problems: ['Lost.'] } as unknown as StoredManifest), {
    clusterTraits: {},
    selection: { topics: [], exclude: [], without: [] },
    isSelectionUnknown: true,
    refusedTopics: [],
    fullSequence: 0,
    clientMetrics: {},
    problems: [{ kind: 'other', text: 'Lost.' }],
  })
})

test('a current manifest is stored as it was read, with the sentences that earlier releases require', () => {
  const stored = {
    clusterTraits: { foundedMs: 1 },
    selection: { topics: ['t'], exclude: [], without: [] },
    refusedTopics: ['u'],
    fullSequence: 2,
    clientMetrics: { all: {} },
    problems: ['Lost. Wait.'],
    problemDetails: [{ kind: 'records-missing', text: 'Lost.', remedy: 'Wait.' }],
  } as unknown as StoredManifest
  assert.deepEqual(toStoredManifest(migrateManifest(stored)), stored)
})
