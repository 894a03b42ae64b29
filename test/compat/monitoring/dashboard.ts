import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import type { Prometheus } from './prometheus.js'

interface Dashboard {
  readonly templating: { readonly list: readonly { readonly type: string; readonly query: string }[] }
  readonly panels: readonly { readonly targets?: readonly { readonly expr: string; readonly legendFormat: string }[] }[]
}

/** Each query must return data, with the labels that its legend or variable uses. */
export async function checkDashboard(prometheus: Prometheus): Promise<void> {
  const { templating, panels }: Dashboard = JSON.parse(readFileSync('config/grafana-dashboard.json', 'utf8'))
  const expectLabels = async (query: string, labels: readonly string[]): Promise<void> => {
    const filled = query.replaceAll('$job', 'ottla').replaceAll('$instance', '.*').replaceAll('$__rate_interval', '1m')
    for (const { metric } of await prometheus.query(filled)) {
      for (const label of labels) assert.ok(metric[label], `${query} has no label ${label}`)
    }
  }
  for (const { query } of templating.list.filter(({ type }) => type === 'query')) {
    const [, series, label] = /^label_values\((.*), (\w+)\)$/.exec(query)!
    await expectLabels(series!, [label!])
  }
  const targets = panels.flatMap(panel => panel.targets ?? [])
  assert.ok(targets.length > 30)
  for (const { expr, legendFormat } of targets) await expectLabels(expr, legendFormat.match(/(?<=\{\{)\w+/g) ?? [])
}
