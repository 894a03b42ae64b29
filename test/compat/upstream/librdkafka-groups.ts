import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { runOrThrow } from '../../harness/process.js'
import { installed } from '../cache.js'
import { build, installBuildTools, parts } from './librdkafka.js'
import { readTable, runUnits } from './librdkafka-run.js'
import type { InstalledSuite, UpstreamSuite } from './suite.js'

/** Debian's librdkafka has no share consumer. Confluent's npm package contains a newer one with its tests. */
const PACKAGE = '@confluentinc/kafka-javascript@1.11.1'
const SOURCE = join('package', 'deps', 'librdkafka')

/** The numbers of the tests whose consumers join groups, and which need only one broker without security. */
const CONSUMER_TESTS = new Set([
  18, 22, 26, 29, 30, 33, 40, 42, 45, 49, 50, 56, 60, 69, 81, 82, 83, 84, 89, 91, 93, 99, 102, 113, 118, 122, 130, 137,
  140,
])
/** The numbers of the share consumer's tests that use a broker. */
const SHARE_TESTS = new Set([170, 171, 172, 173, 174, 175, 176, 177, 178, 179, 180, 181, 184, 185])
const ADMIN = '0081_admin'

/** The units that run without `--long`. */
const QUICK: readonly string[] = [
  '0175_share_consumer_groups',
  '0029_assign_offset',
  '0030_offset_commit',
  '0056_balanced_group_mt',
  '0069_consumer_add_parts',
  '0099_commit_metadata',
  '0102_static_group_rebalance',
  '0081_admin/do_test_DescribeConfigs_groups',
  '0081_admin/do_test_DeleteConsumerGroupOffsets',
  '0113_cooperative_rebalance/b_subscribe_with_cb_test',
  '0113_cooperative_rebalance/h_delete_topic',
  '0113_cooperative_rebalance/k_add_partition',
  '0113_cooperative_rebalance/l_unsubscribe',
]

/** librdkafka's tests of groups with `group.protocol=consumer`, and its tests of share groups. */
export const librdkafkaGroupsTests: UpstreamSuite = {
  name: 'librdkafka-groups',
  about: "librdkafka's tests of KIP-848 consumer groups and share groups",
  // The tests spend most of their time waiting.
  jobs: 16,
  broker: {
    overrides: [
      'num.partitions=4',
      'group.share.min.record.lock.duration.ms=1000',
      // A new share group gets its partitions with the second heartbeat, and the tests create more than a hundred.
      'group.share.heartbeat.interval.ms=500',
      'group.share.min.heartbeat.interval.ms=500',
    ],
  },
  unitOf: name => name,
  isLong: unit => !QUICK.includes(unit),
  install,
}

async function install(): Promise<InstalledSuite> {
  await installBuildTools()
  const directory = await installed('librdkafka-groups-tests', PACKAGE, async partial => {
    const packed = await runOrThrow('npm', ['pack', '--silent', PACKAGE], { cwd: partial, timeoutMs: 600_000 })
    await runOrThrow('tar', ['-xf', packed.stdout.trim()], { cwd: partial })
    // These tests measure no speed, and optimization would take most of the time of the build.
    await build(join(partial, SOURCE), ['--disable-optimization'])
  })
  const source = join(directory, SOURCE)
  const table = readTable(readFileSync(join(source, 'tests', 'test.c'), 'utf8'))
  const manifest = JSON.parse(readFileSync(join(directory, 'package', 'package.json'), 'utf8')) as {
    librdkafka: string
  }
  const tests = [...table.keys()].filter(test => !/_(local|mock)$/.test(test))
  const among = (numbers: ReadonlySet<number>) => tests.filter(test => numbers.has(Number.parseInt(test, 10)))
  return {
    version: manifest.librdkafka,
    // The longest tests first.
    units: [...among(SHARE_TESTS), ...among(CONSUMER_TESTS).flatMap(unitsOf)],
    run: context => runUnits(source, table, { ...context, groupProtocol: 'consumer', timeoutFactor: 3 }),
  }
}

function unitsOf(test: string): string[] {
  const chosen =
    test === ADMIN
      ? [...parts[ADMIN]!.filter(part => /Group(?!.*authorized)/.test(part)), 'do_test_DescribeConfigs_groups']
      : parts[test]
  return chosen?.map(part => `${test}/${part}`) ?? [test]
}
