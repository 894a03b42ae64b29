import assert from 'node:assert/strict'
import { existsSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { check, type SuiteContext, step } from '../../harness/checks.js'
import { defineSuite } from '../../harness/suite.js'
import { eventually } from '../../support/wait.js'
import { kafkaJars } from '../broker.js'
import { succeeds, systemPackages } from '../cache.js'
import type { Machine } from '../operations/machine.js'
import { Runbook } from '../operations/runbook.js'
import { kafkajsPackages } from '../suites/kafkajs.js'
import { bootHosts, HOSTS, type Host, typeBlock } from './network.js'

const WAIT_MS = 90_000
const VOTERS = ['kafka-1', 'kafka-2', 'kafka-3'] as const
const NODES = [...VOTERS, 'kafka-4'] as const
const START = 'Start the nodes'
const FILE = `topics: { orders: 6, hello: 1 }
schemas: { other-value: '"int"' }
users: { app: { file: password } }
acls: [{ user: app, allow: [read, write], topic: '*', group: '*', transactionalId: '*' }]`
/** Writes a transaction of 100 numbers after the other, and notes the last one that was acknowledged. */
const LOAD = `cd clients; n=0; while [ ! -e stop ]; do
  seq $((n + 1)) $((n + 100)) | sed 's/.*/&:&/' | kcat -F librdkafka.properties -P -K: -t orders -X transactional.id=load 2>> load.log
  n=$((n + 100)); echo $n > acknowledged; sleep 0.2
done`
const KAFKAJS = `import { kafka } from './kafkajs.mjs'
const producer = kafka.producer()
await producer.connect()
await producer.send({ topic: 'hello', messages: [{ value: 'kafkajs' }] })
await producer.disconnect()`
const JAVA = "java -Xmx200M -XX:TieredStopAtLevel=1 -cp '/opt/kafka/*' org.apache.kafka.tools.ConsoleProducer"

interface Setup {
  readonly machines: Record<Host, Machine>
  /** Follows a block of the page. `host` replaces the page's kafka-1. */
  follow(section: string, index: number, host?: Host): Promise<string>
  readonly runbook: Runbook
}

export const suite = defineSuite({
  about: 'Follows docs/operate/production.md on five machines with systemd, each in its own network. It needs root.',
  async run(context) {
    await systemPackages([
      { packages: ['systemd'], present: async () => existsSync('/lib/systemd/systemd') },
      { packages: ['iproute2'], present: () => succeeds('ip', ['-V']) },
      { packages: ['kcat'], present: () => succeeds('kcat', ['-V']) },
      ...['prometheus', 'curl'].map(name => ({ packages: [name], present: () => succeeds(name, ['--version']) })),
    ])
    const shared = {
      '/opt/kafka': dirname((await kafkaJars()).split(':')[0]!),
      '/root/node_modules': join(await kafkajsPackages(), 'node_modules'),
    }
    const [machines, runbook] = [await bootHosts(context, shared), new Runbook('docs/operate/production.md')]
    const follow: Setup['follow'] = (section, index, host) => {
      const block = runbook.text(section, index)
      return typeBlock(machines, host === undefined ? block : block.replaceAll('kafka-1', host))
    }
    try {
      await followPage(context, { machines, follow, runbook })
    } catch (error) {
      for (const host of HOSTS)
        console.log(await machines[host].shell(`echo ${host}; tail -n 8 /var/log/ottla*.log clients/*.log || true`))
      throw error
    }
    await checkClosed(context, machines)
    await check(context, 'all commands of the page have run', () => runbook.expectAllUsed())
  },
})

async function followPage(context: SuiteContext, setup: Setup): Promise<void> {
  const { machines, follow } = setup
  const { shell, write } = machines.vault
  const expectWell = () =>
    eventually(async () => assert.match(await shell('ottla doctor'), /No problems found/), WAIT_MS, 1000)
  await step(context, 'one command, and two for each node, start the cluster', async () => {
    await follow(START, 0)
    for (const host of VOTERS) await follow(START, 1, host)
    await eventually(() => shell('for id in 1 2 3; do curl -fs kafka-$id:9404/readyz; done'), WAIT_MS, 500)
    assert.match(await follow(START, 2), /No problems found/)
  })
  await step(context, 'apply creates topics, a schema, a user and ACLs', async () => {
    await write('kafka.yaml', FILE)
    await write('password', 'app-secret\n')
    assert.match(await follow('Connect applications', 0), /Applied/)
    await shell(
      "cp -r ottla-setup/admin/clients .; sed -i '2,$s/USER/app/; 2,$s/PASSWORD/app-secret/' clients/*.properties",
    )
  })
  const load = shell(LOAD).then(() => null, String)
  await step(context, 'kafkajs, librdkafka and Java connect with their snippets', async () => {
    await write('clients/send.mjs', KAFKAJS)
    await shell(`cd clients; KAFKA_USERNAME=app KAFKA_PASSWORD=app-secret node send.mjs
      echo librdkafka | kcat -F librdkafka.properties -P -t hello
      echo java | ${JAVA} --bootstrap-server kafka-2:9092 --command-config java.properties --topic hello`)
    assert.equal(await shell('ottla consume hello'), 'kafkajs\nlibrdkafka\njava\n')
  })
  await step(context, 'the timer makes an exact backup, which restores', () => checkBackup(setup))
  await step(context, 'a fourth node gets partitions', async () => {
    await follow('Add a node', 0)
    await eventually(() => shell('curl -fs kafka-4:9404/readyz'), WAIT_MS, 500)
    await follow('Add a node', 1)
    assert.ok(JSON.parse(await shell('ottla cluster describe --json')).brokers[3].replicas > 0)
  })
  await step(context, 'Prometheus scrapes all nodes, with the series of backups', () => checkScrape(setup))
  await step(context, 'nodes renew their certificates without a restart', () => checkRenewal(setup))
  await check(context, 'no node has logged a warning', async () => {
    for (const host of NODES)
      assert.equal(await machines[host].shell(`grep -v '"level":30' /var/log/ottla.log || true`), '', host)
  })
  await step(context, 'rolling restarts change the passwords of admin and the nodes', () => checkRotation(setup))
  await step(context, 'no acknowledged record is lost, and the doctor finds nothing', async () => {
    await shell('touch clients/stop')
    assert.equal(await load, null)
    await shell('ottla consume orders | sort -n | cmp - <(seq $(cat clients/acknowledged))')
    await expectWell()
    return `${(await shell('cat clients/acknowledged')).trim()} records`
  })
}

async function checkBackup({ machines: { vault }, follow }: Setup): Promise<void> {
  const before = Number(await eventually(() => vault.shell('cat clients/acknowledged')))
  await follow('Back up each night', 0)
  assert.equal(
    await vault.shell('systemctl is-active ottla-backup.timer; systemctl show --value -p ExecMainStatus ottla-backup'),
    'active\n0\n',
  )
  await follow('Back up each night', 1)
  const restored = (await vault.shell('ottla consume orders-restored | sort -n')).trim().split('\n').map(Number)
  assert.ok(
    restored.length >= before && restored.length % 100 === 0,
    `${restored.length} records of at least ${before}`,
  )
  assert.deepEqual(
    restored,
    restored.map((_, index) => index + 1),
  )
  await assert.rejects(
    vault.shell('echo x | ottla produce hello --command-config backup/backup.properties'),
    /AUTHORIZATION_FAILED/,
  )
}

async function checkScrape({ machines: { vault }, runbook }: Setup): Promise<void> {
  // Debian's Prometheus stores its series in /var/lib/prometheus.
  await vault.shell(`${runbook.text('Monitor the cluster', 0).trim()} > prometheus.log 2>&1 < /dev/null &`)
  const ask = async (query: string) =>
    JSON.parse(await vault.shell(`curl -fs localhost:9090/api/v1/query --data-urlencode 'query=${query}'`)).data
      .result[0]?.value[1]
  await eventually(async () => assert.equal(await ask('sum(up)'), '4'), WAIT_MS, 1000)
  const hasSchedule =
    'count(max by (job) (ottla_backup_completed_timestamp_seconds) + on (job) ottla_backup_expected_interval_seconds)'
  await eventually(async () => assert.equal(await ask(hasSchedule), '1'), WAIT_MS, 1000)
  assert.equal(await ask('count(ALERTS{alertstate="firing"})'), undefined)
}

async function checkRenewal({ machines, follow }: Setup): Promise<void> {
  const pids = () => Promise.all(NODES.map(host => machines[host].shell('systemctl show --value -p MainPID ottla')))
  const served = (host: Host) =>
    machines.vault.shell(
      `openssl s_client -connect ${host}:9092 < /dev/null 2> /dev/null | openssl x509 -noout -serial`,
    )
  const [before, serials] = [await pids(), await Promise.all(NODES.map(served))]
  await machines['kafka-1'].shell('echo "# edited" >> /etc/ottla/server.properties')
  await follow('Renew the certificates', 0)
  for (const host of NODES) await follow(START, 1, host)
  for (const [at, host] of NODES.entries())
    await eventually(async () => assert.notEqual(await served(host), serials[at]), WAIT_MS, 500)
  assert.deepEqual(await pids(), before)
  await machines['kafka-1'].shell('grep "# edited" /etc/ottla/server.properties')
  const wrong = typeBlock(machines, 'scp -r ottla-setup/kafka-2 kafka-1:\nssh kafka-1 sudo sh kafka-2/install')
  await assert.rejects(wrong, /this machine has node 1 .* but this folder is for node 2/)
}

async function checkRotation({ machines, follow }: Setup): Promise<void> {
  const { shell } = machines.vault
  const round = async (edit: string, login: string) => {
    await shell(`sed -i '${edit}' ottla-setup/admin/cluster.json`)
    await follow('Renew the certificates', 0)
    for (const host of NODES) await follow(START, 1, host)
    for (const host of NODES) {
      await shell(`ottla cluster safe-to-stop ${host.at(-1)} --wait 1m --command-config ottla-setup/admin/${login}`)
      // As in the runbook.
      await machines[host].shell(`export OTTLA_COMMAND_CONFIG=/etc/ottla/admin.properties; systemctl restart ottla
        timeout 60 sh -c 'until ottla health -b ${host}:9092; do sleep 1; done'`)
    }
  }
  await round('s/"admin": "/&new-/; s/"nodeUser": "node/&2/', 'backup/backup.properties')
  await shell('ottla profiles add prod --command-config ottla-setup/admin/admin.properties --replace')
  await round('s/"node": "/&new-/', 'admin.properties')
}

async function checkClosed(context: SuiteContext, machines: Setup['machines']): Promise<void> {
  const { shell } = machines.vault
  await check(context, 'the units pass systemd-analyze verify', async () => {
    assert.equal(await machines['kafka-1'].shell('systemd-analyze verify /etc/systemd/system/ottla.service'), '')
    assert.equal(await shell('systemd-analyze verify /etc/systemd/system/ottla-backup.{service,timer}'), '')
  })
  await check(context, 'no secret is in a log, on a command line or in a file that others can read', async () => {
    const secrets = [
      ...Object.values(JSON.parse(await shell('cat ottla-setup/admin/cluster.json')).passwords),
      'PRIVATE KEY',
    ]
    const caKey = (await shell('sed -n 2p ottla-setup/admin/ca.key')).trim()
    for (const host of HOSTS) {
      const readable = 'find /etc/ottla* /etc/systemd /var/lib/ottla* ottla-setup kafka-? backup -type f -perm -o=r'
      const open = await machines[host].shell(
        `cat /var/log/*.log /proc/*/cmdline $(${readable} 2> /dev/null) 2> /dev/null || true`,
      )
      assert.deepEqual(
        secrets.filter(secret => open.includes(String(secret))),
        [],
        host,
      )
      if (host !== 'vault')
        await assert.rejects(machines[host].shell(`grep -rF -- '${caKey}' /etc /root`), /ended with 1/)
    }
  })
  await check(context, 'every port refuses a stranger', async () => {
    const ports = (await machines['kafka-1'].shell("ss -Hltn | grep -o ':[0-9]\\+ ' | tr -d ': ' | sort -u"))
      .trim()
      .split('\n')
    assert.deepEqual(ports, ['8081', '9092', '9093', '9094', '9404'])
    const tls = '-X ssl.ca.location=clients/ca.pem -X security.protocol='
    const guess = `${tls}SASL_SSL -X sasl.mechanism=PLAIN -X sasl.username=admin -X sasl.password=admin`
    for (const port of [9092, 9093, 9094]) {
      for (const flags of ['', `${tls}SSL`])
        await assert.rejects(shell(`kcat -b kafka-1:${port} -L -m 1 ${flags}`), /Failed to acquire metadata/)
      await assert.rejects(shell(`kcat -b kafka-1:${port} -L -m 1 ${guess}`), /Authentication failed/)
    }
    for (const url of ['https://kafka-1:8081/subjects', 'http://kafka-1:9404/metrics']) {
      assert.equal(await shell(`curl -s -o /dev/null -w '%{http_code}' --cacert clients/ca.pem ${url}`), '401', url)
    }
  })
}
