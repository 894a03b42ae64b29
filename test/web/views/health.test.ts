import '../fake-browser.js'
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { View } from '../../../web/views/health/index.js'
import { takeRequest } from '../fake-browser.js'
import { control, screen, see, show } from '../screen.js'

const COUNTS = { brokers: 2, topics: 0, partitions: 0, unhealthyPartitions: 0, groups: 0, bytes: 0 }
const LISTS = { history: [], busiestTopics: [], slowestGroups: [], backups: [], mirrors: [], gaps: [] }
const HEALTHY = { ok: true, summary: { text: 'No problems found.' }, causes: [], findings: [], runbooks: {} }
const ABSENCES = /No lag found|No topics|No topic is tiered|No recent backup/

async function showHealth(changes: object, report = {}): Promise<void> {
  await show(View, {})
  const checks = ['options', 'copies'].map(name => ({ name, status: 'ok', detail: '' }))
  await takeRequest('GET /api/health').respond({ ...HEALTHY, checks, ...report })
  await takeRequest('GET /api/overview').respond({ ...COUNTS, ...LISTS, tiers: null, ...changes })
}

test('a complete overview says what does not exist', async () => {
  await showHealth({})
  see('Brokers online 2', 'Groups 0', 'No lag found', 'No recent backup', 'Configs', 'Mirrors and restores')
})

test('a cause shows its consequences, its commands and a link to its runbook, and text stays text', async () => {
  const runbook = 'docs/operate/troubleshooting.md#a-node-is-down'
  const steps = [{ text: 'Run `ottla doctor`.', commands: ['ottla cluster remove 4'] }]
  const cause = {
    id: 'broker-down',
    severity: 'warning',
    problem: '<b>Node 4</b>',
    consequences: ['Lag.'],
    steps,
    runbook,
  }
  await showHealth({ partitions: 22, internalPartitions: 101 }, { causes: [cause], runbooks: { [runbook]: {} } })
  see('<b>Node 4</b>', 'Lag.', 'ottla cluster remove 4', 'Partitions 22 and 101 internal')
  assert.doesNotMatch(screen.text, /`|\.md/)
  assert.match(control('Open the runbook').attributeValues.get('href')!, /\?runbook=a-node-is-down$/)
})

test('what could not be read is unknown', async () => {
  await showHealth({ gaps: ['Node 2 does not respond.'], hasSilentBroker: true, bytes: 1024 })
  see('Brokers online Unknown', 'Groups Unknown', 'Size ≥ 1')
  assert.doesNotMatch(screen.text, ABSENCES)
})

test('a restricted user is not told that hidden things do not exist', async () => {
  await showHealth({ isRestricted: true })
  see('Groups 0 that you may see', 'No lag that you may see', 'No backup that you may see')
  assert.doesNotMatch(screen.text, ABSENCES)
})

test('a mirror without its source has no known lag in messages', async () => {
  const mark = { source: 'east:9092', lagRecords: 77, problems: 0, isSourceUnreachable: true }
  await showHealth({ mirrors: [{ name: 'east', state: 'lagging', topics: 1, mark, lagMs: 240_000 }] })
  see('Source unreachable')
  assert.doesNotMatch(screen.text, /Lagging|77/)
})
