import type { NodeParts } from '../../broker/node-parts.js'
import { demotionIn } from '../../metadata/demotion.js'
import { NO_LEADER } from '../../metadata/image.js'
import type { ReportSeries, Scrape } from './catalog.js'

/** Reports cluster-wide metrics. As in Kafka, standby controllers report them too. */
export function* reportController({ controller, image }: NodeParts, report: ReportSeries): Scrape {
  if (controller === null) return
  const { cluster, topics } = image()
  const fenced = [...cluster.brokers.values()].filter(broker => broker.fenced).length
  report('kafka_controller_kafkacontroller_activecontrollercount', Number(controller.driver.isActive))
  report('kafka_controller_kafkacontroller_activebrokercount', cluster.brokers.size - fenced)
  report('kafka_controller_kafkacontroller_fencedbrokercount', fenced)
  report('kafka_controller_kafkacontroller_globaltopiccount', topics.topicCount)
  report('kafka_controller_kafkacontroller_globalpartitioncount', topics.partitionCount)
  report('kafka_controller_controllerstats_uncleanleaderelections_total', controller.driver.uncleanElections)
  const demoted = demotionIn(image())?.brokerId
  for (const id of cluster.brokers.keys()) report('ottla_broker_demoted', Number(id === demoted), String(id))
  reportBalancer(controller, report)
  let offline = 0
  let imbalanced = 0
  for (const { partitions } of [...topics.all()]) {
    for (const { leader, replicas } of partitions) {
      if (leader === NO_LEADER) offline++
      if (leader !== replicas[0]) imbalanced++
    }
    yield
  }
  report('kafka_controller_kafkacontroller_offlinepartitionscount', offline)
  report('kafka_controller_kafkacontroller_preferredreplicaimbalancecount', imbalanced)
}

/** Reports the balancer's metrics. The gauges are 0 unless this is the active controller and balancing is on. */
function reportBalancer({ balancing }: NonNullable<NodeParts['controller']>, report: ReportSeries): void {
  const { runningMoves = 0, plannedMoves = 0, journal } = balancing.driver?.balancer ?? {}
  report('ottla_auto_balance_running_moves', runningMoves)
  report('ottla_auto_balance_planned_moves', plannedMoves)
  for (const reason of ['repair', 'relief', 'fill'] as const) {
    for (const result of ['completed', 'cancelled'] as const) {
      report('ottla_auto_balance_moves_total', balancing.counts[`${reason} ${result}`] ?? 0, reason, result)
    }
  }
  for (const cause of ['restart', 'outage', 'administrator'] as const) {
    report('ottla_auto_balance_waiting', Number(journal?.wait?.cause === cause), cause)
  }
  report('ottla_auto_balance_silent_nodes', journal?.silentNodes ?? 0)
}
