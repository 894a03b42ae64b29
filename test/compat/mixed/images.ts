import assert from 'node:assert/strict'
import { existsSync, readdirSync } from 'node:fs'
import { join } from 'node:path'
import type { TestNode } from '../../harness/node.js'
import type { Tools } from '../suites/tools/tools.js'
import type { MixedCluster } from './mixed-cluster.js'

/** How many snapshots are compared, the newest first. */
const COMPARED_MAX = 6

/**
 * Compares metadata snapshots that nodes of both kinds took at the same offset: they must have the same records.
 * Returns how many there were, which depends on timing.
 */
export async function compareSnapshots(cluster: MixedCluster, tools: Tools): Promise<number> {
  const byName = new Map<string, TestNode[]>()
  for (const node of cluster.nodes) {
    for (const name of snapshotFiles(node)) byName.set(name, [...(byName.get(name) ?? []), node])
  }
  const common = [...byName].filter(([, nodes]) => new Set(nodes.map(({ kind }) => kind)).size > 1).sort()
  for (const [name, nodes] of common.slice(-COMPARED_MAX)) {
    const pair = (['kafka', 'ottla'] as const).map(kind => nodes.find(node => node.kind === kind)!)
    const [kafka, ottla] = await Promise.all(pair.map(node => recordsIn(tools, pathOf(node, name))))
    assert.ok(kafka!.length > 0, `${name} has no records`)
    assert.deepEqual(ottla, kafka, `${name} of ${pair.map(node => node.name).join(' and ')}`)
  }
  return Math.min(common.length, COMPARED_MAX)
}

const pathOf = (node: TestNode, file: string) => join(node.data, '__cluster_metadata-0', file)

function snapshotFiles(node: TestNode): string[] {
  const directory = pathOf(node, '')
  if (!existsSync(directory)) return []
  return readdirSync(directory).filter(file => file.endsWith('.checkpoint') && !/^0+-/.test(file))
}

/** Returns the records of a snapshot as printed by Kafka, sorted because their order may differ. */
async function recordsIn(tools: Tools, file: string): Promise<string[]> {
  const flags = ['--cluster-metadata-decoder', '--skip-record-metadata', '--files', file]
  const { code, stdout, stderr } = await tools.runAsIs('dump-log', flags)
  assert.equal(code, 0, `dump-log ${file}\n${stderr}`)
  const payloads = stdout.split('\n').filter(line => line.startsWith('| payload: '))
  return payloads.map(line => JSON.stringify(ordered(JSON.parse(line.slice(11))))).sort()
}

function ordered(value: unknown): unknown {
  if (Array.isArray(value)) {
    const isOfObjects = value.every(item => typeof item === 'object')
    const items = value.map(ordered)
    return isOfObjects ? items.sort((a, b) => (JSON.stringify(a) < JSON.stringify(b) ? -1 : 1)) : items
  }
  if (typeof value !== 'object' || value === null) return value
  const entries = Object.entries(value).map(([name, field]) => [name, ordered(field)] as const)
  return Object.fromEntries(entries.sort(([a], [b]) => (a < b ? -1 : 1)))
}
