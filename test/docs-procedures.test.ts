import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import { procedures } from './compat/mistakes/procedures.js'

/** The headings and bold titles under which nothing is destroyed or replaced. */
const HARMLESS: Readonly<Record<string, readonly string[]>> = {
  'operations.md': ['Adding a disk', 'Install the cluster', 'Production readiness checklist'],
  'move-from-kafka.md': ['Prepare the new cluster', 'Migrate in stages'],
  'standby.md': ['Set it up', 'Watch it', 'Active-active geo-replication with MirrorMaker 2', 'When a region fails'],
  'quorum.md': ['Until the nodes are replaced'],
  'kubernetes.md': [
    'Connecting',
    'Restrict who can connect',
    'Access from outside',
    'Broker configs and initial topics',
    'Run a mirror',
    'Secrets',
    'With `helm template`, Argo CD and similar tools, bring your own Secrets',
    'Renewing certificates',
    'Who can read the keys',
    'Rack awareness',
    'As a subchart',
    'Limits',
  ],
}

test('each section of the runbooks is harmless, or has a table in test/compat/mistakes/procedures', () => {
  const sections = Object.keys(HARMLESS).flatMap(page => {
    const titles = readFileSync(`docs/operate/${page}`, 'utf8').matchAll(/^(?:##+ (.+)|\*\*(.+?)\.?\*\*)/gm)
    return [...titles].map(([, heading, bold]) => `${page}: ${heading ?? bold}`)
  })
  const harmless = Object.entries(HARMLESS).flatMap(([page, titles]) => titles.map(title => `${page}: ${title}`))
  const listed = [...harmless, ...procedures.flatMap(one => one.sections)]
  const unlisted = sections.filter(section => !listed.includes(section))
  const outdated = listed.filter(section => !sections.includes(section))
  assert.deepEqual({ unlisted, outdated }, { unlisted: [], outdated: [] })
})

test('each procedure runs with a step left out, and with two steps swapped', () => {
  for (const { name, mistakes } of procedures) {
    assert(mistakes.some(one => 'leftOut' in one) && mistakes.some(one => 'swapped' in one), name)
  }
})
