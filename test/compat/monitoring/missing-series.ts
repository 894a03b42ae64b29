/** Stories in which series begin late, have gaps or end, as those of pods do. Each value stands for one minute. */
import type { Story } from './story.js'

const ACTIVE = 'kafka_controller_kafkacontroller_activecontrollercount'
const UNFENCED = 'kafka_controller_kafkacontroller_activebrokercount'
const FENCED = 'kafka_controller_kafkacontroller_fencedbrokercount'
const UNDER_REPLICATED = 'kafka_server_replicamanager_underreplicatedpartitions'
const STARTED = 'process_start_time_seconds'
const ANY = 'Ottla.*'

type Series = Record<string, string>

/** The series of a target. `life` is in promtool's notation, with `V` in the place of each metric's value. */
function target(job: string, instance: string, life: string, values: Readonly<Record<string, number>>): Series {
  return Object.fromEntries(
    Object.entries({ up: 1, ...values }).map(([metric, value]) => [
      `${metric}{job="${job}",instance="${instance}"}`,
      life.replaceAll('V', String(value)),
    ]),
  )
}

const BROKER = { ottla_ready: 1, [UNDER_REPLICATED]: 0 }
const controller = (active: number, unfenced = 3, fenced = 0) => ({
  ottla_ready: 1,
  [ACTIVE]: active,
  [UNFENCED]: unfenced,
  [FENCED]: fenced,
})

/** Three nodes with both roles. `pods` distinguishes the addresses of pods that replace each other. */
function cluster(job: string, pods: string, life: string): Series {
  const nodes = [1, 0, 0].map((active, at) => target(job, `${pods}${at}`, life, { ...BROKER, ...controller(active) }))
  return Object.assign({}, ...nodes)
}

const OTHER_CLUSTER = cluster('ottla/other/k', 'other', 'Vx200')
const everyMinute = (last: number, isFiring: boolean) =>
  Object.fromEntries(Array.from({ length: last + 1 }, (_, minute) => [`${minute}m`, isFiring]))

const TARGETS: readonly Omit<Story, 'interval'>[] = [
  {
    name: 'the pods of the only cluster are Pending from the start',
    alert: 'OttlaClusterMissing',
    labels: 'severity="critical"',
    series: { 'up{job="prometheus"}': '1x40', ...cluster('ottla', 'a', '_x30 Vx10') },
    fires: { '1m': false, '5m': true, '29m': true, '31m': false },
  },
  ...[{}, OTHER_CLUSTER].map(other => ({
    name: 'all pods of a cluster are Pending for three hours, and come back with other addresses',
    alert: 'OttlaClusterMissing',
    labels: 'job="ottla/shop/k",severity="critical"',
    series: { ...other, ...cluster('ottla/shop/k', 'a', 'Vx9 stale'), ...cluster('ottla/shop/k', 'b', '_x190 Vx10') },
    fires: { '9m': false, '13m': true, '189m': true, '191m': false },
  })),
  {
    name: 'all pods of one cluster are replaced within a minute, and another cluster has shrunk',
    alert: ANY,
    series: {
      ...OTHER_CLUSTER,
      ...target('ottla/other/k', 'removed', 'Vx5 stale', BROKER),
      ...cluster('ottla/shop/k', 'a', 'Vx9 stale'),
      ...cluster('ottla/shop/k', 'b', '_x11 Vx20'),
    },
    fires: everyMinute(30, false),
  },
  {
    name: 'the pod of a broker is Pending for two minutes, and later for ten, beside separate controllers',
    alert: 'OttlaNodeMissing',
    labels: 'job="ottla"',
    series: {
      ...OTHER_CLUSTER,
      ...target('ottla', 'c', 'Vx40', controller(1)),
      [`${UNFENCED}{job="ottla",instance="c"}`]: '2x4 1x1 2x12 1x9 2x10',
      [`${FENCED}{job="ottla",instance="c"}`]: '0x4 1x1 0x12 1x9 0x10',
      ...target('ottla', 'a', 'Vx40', BROKER),
      ...target('ottla', 'b', 'Vx4 stale _ Vx12 stale _x9 Vx10', BROKER),
    },
    fires: { ...everyMinute(22, false), '27m': true, '32m': false },
  },
  {
    name: 'a broker is down but has a target, and the Kafka brokers of a mixed cluster are not scraped',
    alert: 'OttlaNodeMissing',
    series: {
      ...target('ottla', 'a', 'Vx20', { ...BROKER, ...controller(1, 1, 1) }),
      ...target('ottla', 'b', 'Vx20', { up: 0 }),
      ...target('ottla-mixed', 'a', 'Vx20', { ...BROKER, ...controller(1, 6) }),
    },
    fires: { '15m': false },
  },
  {
    name: 'the pods of all controllers are Pending while a broker runs',
    alert: 'OttlaNoActiveController',
    labels: 'job="ottla"',
    series: {
      ...OTHER_CLUSTER,
      ...target('ottla', 'a', 'Vx40', BROKER),
      ...target('ottla', 'c', 'Vx9 stale _x19 Vx10', controller(1)),
    },
    fires: { '9m': false, '12m': true, '29m': true, '31m': false },
  },
  {
    name: 'the only pod that runs has never got far enough to report its controller',
    alert: 'OttlaNoActiveController',
    series: target('ottla', 'a', 'Vx10', { ottla_ready: 0 }),
    fires: { '5m': true },
  },
  {
    name: "a broker runs with Kafka's controllers, which are not scraped",
    alert: ANY,
    series: target('ottla', 'a', 'Vx20', BROKER),
    fires: { '15m': false },
  },
]

/** The stories of an alert that fires for `minutes` after a counter has grown. */
function counterStories(alert: string, metric: string, minutes: number): Omit<Story, 'interval'>[] {
  const node = (instance: string, counter: string, started: string): Series => ({
    [`${metric}{job="ottla",instance="${instance}"}`]: counter,
    [`${STARTED}{job="ottla",instance="${instance}"}`]: started,
  })
  const firesFrom = (minute: number) => ({
    [`${minute - 1}m`]: false,
    [`${minute + 2}m`]: true,
    [`${minute + minutes + 3}m`]: false,
  })
  const stories = {
    'grows once': [node('a', '0x99 1x100', '0x200'), firesFrom(100)],
    'is above zero at the first scrape of a pod': [node('a', '_x100 1x100', '_x100 5990x100'), firesFrom(100)],
    'is above zero when it appears after a long recovery': [node('a', '_x100 1x100', '_x30 1800x170'), firesFrom(100)],
    'has its old value again after a restart': [node('a', '1x200', '-90000x99 5990x100'), firesFrom(100)],
    'grows while the node is not scraped': [
      node('a', '0x19 stale _x79 1x100', '-90000x19 stale _x79 -90000x100'),
      firesFrom(100),
    ],
    'has grown long before Prometheus started, and scrapes fail': [
      node('a', '1x19 stale 1x19 stale _x79 1x80', '-90000x19 stale -90000x19 stale _x79 -90000x80'),
      everyMinute(200, false),
    ],
    'has grown long ago, and its node restarts and is replaced': [
      {
        ...node('a', '1x79 stale _ 0x18 stale', '-90000x79 4800x20 stale'),
        ...node('b', '_x101 0x99', '_x101 6000x99'),
      },
      everyMinute(200, false),
    ],
  } as const
  return Object.entries(stories).map(([name, [series, fires]]) => ({ name: `${metric} ${name}`, alert, series, fires }))
}

export const MISSING_SERIES: readonly Story[] = [
  ...TARGETS,
  ...counterStories('OttlaUncleanLeaderElection', 'kafka_controller_controllerstats_uncleanleaderelections_total', 15),
  ...counterStories('OttlaSetAsideRecordsDeleted', 'ottla_set_aside_given_up_total', 60),
  ...counterStories('OttlaReplicaRepaired', 'ottla_replica_repairs_total', 60),
  ...counterStories('OttlaLogDirectoryStalled', 'ottla_log_directory_stalls_total', 5),
].map(story => ({ ...story, interval: '1m' }))
