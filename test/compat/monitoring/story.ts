/** Lets promtool evaluate rules over given series. */
import { writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { runOrThrow } from '../../harness/process.js'

export interface Story {
  readonly name: string
  /** A regular expression for the names of the alerts that count. */
  readonly alert: string
  /** The labels that the alert must have, as in `job="ottla"`. */
  readonly labels?: string
  /** The time between two values, and between two evaluations. */
  readonly interval: string
  /** In promtool's notation: `1+2x10` is 1 and ten steps of 2, and `_` is a missing value. */
  readonly series: Readonly<Record<string, string>>
  /** Whether exactly one such alert fires at these times, or none. */
  readonly fires: Readonly<Record<string, boolean>>
}

/** Rejects unless the alerts of the file `rules` fire as the story says. */
export async function replay(story: Story, rules: string, folder: string): Promise<void> {
  const { name, alert, labels = '', interval, series, fires } = story
  const firing = `ALERTS{alertname=~"${alert}",alertstate="firing"`
  const test = {
    name,
    interval,
    input_series: Object.entries(series).map(([series, values]) => ({ series, values })),
    promql_expr_test: Object.entries(fires).flatMap(([time, isFiring]) =>
      [`${firing}}`, `${firing},${labels}}`].map(selector => ({
        expr: `count(${selector}) or vector(0)`,
        eval_time: time,
        exp_samples: [{ labels: '{}', value: Number(isFiring) }],
      })),
    ),
  }
  const file = join(folder, 'test.yml')
  writeFileSync(file, JSON.stringify({ rule_files: [resolve(rules)], evaluation_interval: interval, tests: [test] }))
  await runOrThrow('promtool', ['test', 'rules', file])
}
