import assert from 'node:assert/strict'
import { cpSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { CHART, type Helm } from './helm.js'

/** Renders a parent that has the chart three times: under its own name, under an alias, and turned off. */
export async function expectWorksAsSubchart(helm: Helm, folder: string): Promise<void> {
  const chart = join(folder, 'parent')
  cpSync(CHART, join(chart, 'charts', 'ottla'), { recursive: true })
  const dependencies = [undefined, 'auditLog', 'unused'].map(alias => ({
    name: 'ottla',
    version: '*',
    alias,
    condition: `${alias ?? 'ottla'}.enabled`,
  }))
  writeFileSync(
    join(chart, 'Chart.yaml'),
    JSON.stringify({ apiVersion: 'v2', name: 'shop', version: '1.0.0', dependencies }),
  )
  const values = {
    global: { team: 'shop' },
    ottla: { enabled: true },
    auditLog: { enabled: true, nameOverride: 'audit' },
    unused: { enabled: false },
  }
  const manifests = await helm.render({ chart, values })
  assert.equal(new Set(manifests.map(({ kind, metadata }) => `${kind}/${metadata.name}`)).size, manifests.length)
  const sets = manifests.filter(({ kind }) => kind === 'StatefulSet')
  assert.deepEqual(sets.map(({ metadata }) => metadata.name).sort(), ['k-audit', 'k-ottla'])
  assert.notDeepEqual(sets[0]!.spec.selector, sets[1]!.spec.selector)
}
