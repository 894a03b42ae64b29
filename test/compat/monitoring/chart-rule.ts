import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { condaPackages } from '../cache.js'
import { Helm, only } from '../chart/helm.js'
import { versions } from '../versions.js'
import { replay } from './story.js'

/** Gives promtool the PrometheusRule of the Helm chart, with the job name of the chart's ServiceMonitor. */
export async function replayChartRule(folder: string): Promise<void> {
  const helm = new Helm(await condaPackages('helm', { 'kubernetes-helm': versions.helm }), folder, join(folder, 'none'))
  const values = { serviceMonitor: { enabled: true } }
  const kinds = (await helm.render({ values })).map(({ kind }) => kind)
  assert.ok(!kinds.includes('PrometheusRule'), 'a cluster without that kind would refuse the release')

  const rendered = await helm.render({ values, kinds: ['monitoring.coreos.com/v1/PrometheusRule'] })
  const rules = join(folder, 'chart-rules.yml')
  writeFileSync(rules, JSON.stringify(only(rendered, 'PrometheusRule').spec))
  const labels = `job="${only(rendered, 'ServiceMonitor').spec.endpoints[0].relabelings[0].replacement}"`
  const story = {
    name: 'beside another cluster, all pods are Pending at first, one is replaced, and one is Pending again',
    alert: 'OttlaPodsMissing',
    labels,
    interval: '1m',
    series: {
      ...Object.fromEntries(['a', 'b', 'c'].map(pod => [`up{job="ottla/other/k",instance="${pod}"}`, '1x50'])),
      [`up{${labels},instance="a"}`]: '_x10 1x40',
      [`up{${labels},instance="b"}`]: '_x10 1x9 stale',
      [`up{${labels},instance="new-b"}`]: '_x23 1x27',
      [`up{${labels},instance="c"}`]: '_x10 1x19 stale',
    },
    fires: { '4m': false, '9m': true, '11m': false, '22m': false, '29m': false, '36m': true },
  }
  await replay(story, rules, folder)
}
