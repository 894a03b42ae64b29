import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { Program } from '../../harness/program.js'
import { eventually } from '../../support/wait.js'
import { examples } from './manual.js'
import { type Nodes, WAIT_MS } from './nodes.js'

export const RULES = 'config/prometheus-alerts.yml'
/** A minute of the rules takes this long here. Expressions and thresholds stay as they are. */
const MINUTE_MS = 500

interface Alert {
  readonly state: string
  readonly labels: Readonly<Record<string, string>>
  readonly annotations: { readonly summary: string; readonly description: string }
}

export interface Sample {
  readonly metric: Readonly<Record<string, string>>
  readonly value: readonly [number, string]
}

/** A Prometheus with the configuration of the manual. */
export class Prometheus {
  readonly program: Program
  /** The alerts that have fired and resolved. */
  readonly proven = new Set<string>()
  readonly #address: string

  constructor(folder: string, port: number, nodes: Nodes) {
    const rules = readFileSync(RULES, 'utf8')
      .replace(/(?<=for: |offset |\[)(\d+)m\b/g, (_, minutes) => `${minutes * MINUTE_MS}ms`)
      .replace(/(?<=\d \* )60\b/g, `${MINUTE_MS / 1000}`)
    const config = examples('yaml')[1]!
      .replaceAll('15s', `${MINUTE_MS}ms`)
      .replace(/node-(\d):9404/g, (_, id) => nodes[id - 1]!.instance)
    writeFileSync(join(folder, 'prometheus-alerts.yml'), rules)
    writeFileSync(join(folder, 'prometheus.yml'), config)
    this.#address = `127.0.0.1:${port}`
    this.program = new Program('prometheus', [
      'prometheus',
      `--config.file=${folder}/prometheus.yml`,
      `--storage.tsdb.path=${folder}/series`,
      `--web.listen-address=${this.#address}`,
    ])
  }

  /** Waits until a query has a result. */
  query(query: string): Promise<readonly Sample[]> {
    return eventually(async () => {
      const { result } = await this.#get<{ result: Sample[] }>(`query?${new URLSearchParams({ query })}`)
      assert.ok(
        result.length > 0 && result.every(({ value }) => Number.isFinite(Number(value[1]))),
        `no data: ${query}`,
      )
      return result
    }, WAIT_MS)
  }

  /** The alerts must be silent at first, fire after `cause`, and resolve after `repair`. */
  async expectAlerts(names: readonly string[], cause: () => unknown, repair: () => unknown): Promise<void> {
    await this.#expectFiring(names, [])
    try {
      await cause()
      await this.#expectFiring(names, names)
    } finally {
      await repair()
    }
    await this.#expectFiring(names, [])
    for (const name of names) this.proven.add(name)
  }

  #expectFiring(names: readonly string[], expected: readonly string[]): Promise<void> {
    const attempt = async () => {
      const { alerts } = await this.#get<{ alerts: Alert[] }>('alerts')
      // An alert that is pending has neither fired nor resolved.
      const active = alerts.filter(
        ({ state, labels }) => names.includes(labels.alertname!) && (state === 'firing' || expected.length === 0),
      )
      assert.deepEqual(new Set(active.map(({ labels }) => labels.alertname)), new Set(expected))
      for (const { annotations } of active) {
        for (const text of [annotations.summary, annotations.description])
          assert.doesNotMatch(text, /^ | {2}| \.|<error|<no value/)
      }
    }
    return eventually(attempt, WAIT_MS, 200)
  }

  async #get<T>(path: string): Promise<T> {
    const response = await fetch(`http://${this.#address}/api/v1/${path}`)
    const text = await response.text()
    assert.equal(response.status, 200, text)
    return JSON.parse(text).data
  }
}
