/** Finds what would worry an operator although nothing is broken: in the logs, the metrics and the doctor's report. */
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import type { DoctorReport, Finding } from '#src/tools/doctor/finding.js'
import { findAlarms } from '../../harness/false-alarms.js'
import { run } from '../../harness/process.js'
import type { DayPlan } from './day.js'
import type { Nodes } from './nodes.js'
import type { Story } from './story.js'
import { holdsWithin } from './traffic.js'

const ALARMING_LINE = /^.*("level":(50|60|"error"|"fatal")|the clock of this node disagrees).*$/gm

/** An alert of config/prometheus-alerts.yml fires if one of these is above zero. */
const ALERT_METRICS = [
  'kafka_controller_controllerstats_uncleanleaderelections_total',
  'kafka_log_logcleanermanager_uncleanable_partitions_count',
  'kafka_log_logmanager_offlinelogdirectorycount',
  'kafka_server_replicamanager_underminisrpartitioncount',
  'kafka_server_replicamanager_underreplicatedpartitions',
  'ottla_broker_demoted',
  'ottla_damaged_replicas',
  'ottla_expiry_suspended',
  'ottla_replica_repairs_total',
  'ottla_set_aside_bytes{.*kind="loss"',
  'ottla_set_aside_given_up_total',
  'ottla_unrepairable_replicas',
]
const ALERT_SAMPLE = new RegExp(`^(${ALERT_METRICS.join('|')}).* (?!0$)\\S+$`, 'gm')

/** These findings describe the machine that runs the tests. */
const MACHINE_FINDINGS: readonly Finding['id'][] = ['advertised-loopback', 'disk-full', 'disk-slow']

/** Returns the alarms at the end of a story. Metrics and findings get time to clear, as alerts do. */
export async function findFalseAlarms(story: Story, nodes: Nodes, plan: DayPlan): Promise<string[]> {
  const isFalse = (alarm: string) => !story.trueAlarms?.test(alarm)
  let lasting: string[] = []
  await holdsWithin(plan.patienceMs, async () => {
    lasting = (await readMetrics(nodes)).filter(isFalse)
    if (lasting.length === 0) lasting = (await askDoctor(nodes, plan.programs.ottla)).filter(isFalse)
    return lasting.length === 0
  })
  return [...lasting, ...readLogs(nodes).filter(isFalse)]
}

function readLogs(nodes: Nodes): string[] {
  return nodes.ids.flatMap(id => {
    const log = readFileSync(nodes.group.node(id).logFile, 'utf8')
    return [...new Set([...findAlarms(log), ...(log.match(ALARMING_LINE) ?? [])])].map(line => `log ${id}: ${line}`)
  })
}

async function readMetrics(nodes: Nodes): Promise<string[]> {
  const alarms: string[] = []
  for (const id of nodes.running) {
    const response = await fetch(`http://${nodes.httpAddress(id)}/metrics`, { headers: { connection: 'close' } })
    assert.equal(response.status, 200)
    for (const sample of (await response.text()).match(ALERT_SAMPLE) ?? []) alarms.push(`metrics ${id}: ${sample}`)
  }
  return alarms
}

async function askDoctor(nodes: Nodes, ottla: string): Promise<string[]> {
  const args = [ottla, 'doctor', nodes.bootstrap, '--command-config', nodes.commandConfig, '--json']
  const { findings }: DoctorReport = JSON.parse((await run(process.execPath, args)).stdout)
  return findings.filter(({ id }) => !MACHINE_FINDINGS.includes(id)).map(one => `doctor: ${one.id}: ${one.problem}`)
}
