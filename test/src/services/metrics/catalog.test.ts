import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { test } from 'node:test'
import { METRICS, type MetricName } from '#src/services/metrics/catalog.js'
import { NAME_LABELS } from '#src/services/metrics/collector.js'

const PAGE = 'docs/reference/metrics.md'

test('the manual lists every metric; UPDATE=1 writes the list', () => {
  const list = Object.entries(METRICS)
    .map(([name, { labels, help }]) => `- \`${name}${labels.length > 0 ? `{${labels.join(',')}}` : ''}\`: ${help}\n`)
    .join('')
  const expected = readFileSync(PAGE, 'utf8').replace(/(?<=<!-- metrics -->\n).*(?=<!-- \/metrics)/s, list)
  if (process.env.UPDATE === '1') writeFileSync(PAGE, expected)
  assert.ok(readFileSync(PAGE, 'utf8').includes(list))
})

test('alerts and dashboard use only metrics that exist, and the manual lists every alert', () => {
  const alerts = readFileSync('config/prometheus-alerts.yml', 'utf8')
  const both = alerts + readFileSync('config/grafana-dashboard.json', 'utf8')
  for (const name of both.match(/\b(kafka|ottla|process)_\w+/g)!) assert.ok(name in METRICS, name)
  const namesIn = (text: string) => new Set(text.match(/\bOttla[A-Z]\w+/g))
  assert.deepEqual(namesIn(readFileSync(PAGE, 'utf8')), namesIn(alerts))
})

test('OttlaAlertsDisabled names exactly the alerts that need series which a secured node hides', () => {
  const rules = readFileSync('config/prometheus-alerts.yml', 'utf8').split('- alert: ').slice(1)
  const needsNames = (rule: string) =>
    [...rule.split('annotations:')[0]!.matchAll(/\b((?:kafka|ottla)_\w+)(\{topic=""\})?/g)].some(
      ([, name, total]) => total === undefined && NAME_LABELS.includes(METRICS[name as MetricName].labels[0]!),
    )
  const nameOf = (rule: string) => rule.split('\n')[0]!
  const notice = rules.find(rule => nameOf(rule) === 'OttlaAlertsDisabled') ?? ''
  const named = notice.split('description:')[1]?.match(/\bOttla[A-Z]\w+/g)
  assert.deepEqual(new Set(named), new Set(rules.filter(needsNames).map(nameOf)))
})
