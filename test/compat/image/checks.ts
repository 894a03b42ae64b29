/** Checks of the image's file system. They run in a container, or under chroot. */
import assert from 'node:assert/strict'
import { check, type SuiteContext } from '../../harness/checks.js'
import { TESTCONTAINERS_MODULES, testcontainersStart } from '../../support/clients/testcontainers-starts.js'
import { securedSetup } from '../../support/compose-commands.js'

/** Runs a script with `bash -e` in a fresh copy of the image, whose only network is loopback. Returns its output. */
export type RunInImage = (user: string, script: string) => Promise<string>

/** OpenShift starts a container with such a user id, which has no entry in /etc/passwd. */
const ARBITRARY = '1000680000:0'
const IDS = { root: '0:0', appuser: '1000:1000', 'appuser:appuser': '1000:1000', 'ottla:ottla': '1000:1000' }
const GROUP_FOLDERS = ['/var/lib/kafka', '/var/lib/kafka/data', '/etc/kafka', '/etc/kafka/secrets', '"$HOME"']
const USER_FOLDERS = [...GROUP_FOLDERS, '/mnt/shared/config', '/opt/kafka', '/usr/logs', '/home/appuser']
const OPTIONS = [
  'KAFKA_NODE_ID=1',
  'KAFKA_PROCESS_ROLES=broker,controller',
  'KAFKA_CONTROLLER_QUORUM_VOTERS=1@localhost:9093',
  'KAFKA_CONTROLLER_LISTENER_NAMES=CONTROLLER',
  'KAFKA_LISTENERS=PLAINTEXT://localhost:9092,CONTROLLER://localhost:9093',
].join(' ')

/** Answers each DNS query for an IPv4 address with 192.0.2.1, and prints the addresses of two names. */
const LOOKUPS = `
  const server = dgram.createSocket("udp4", (query, peer) => {
    const answer = Buffer.concat([query, Buffer.from("c00c000100010000003c0004c0000201", "hex")])
    answer.write("818000010001", 2, "hex")
    server.send(answer, peer.port, peer.address)
  }).bind(53, "127.0.0.1", async () => {
    for (const name of ["served.test", "listed.test"]) console.log((await dns.promises.lookup(name, 4)).address)
    server.close()
  })`

/** Returns a script that starts a node with `command`, runs `work` and stops the node. */
function whileRunning(command: string, work: string): string {
  return `${command} >&2 & until nc -z 127.0.0.1 9092; do kill -0 $!; sleep 0.2; done; ${work}; kill $!; wait $!`
}

export async function imageChecks(context: SuiteContext, run: RunInImage): Promise<void> {
  const serves = async (user: string, variables: string) => {
    const script = `
      /etc/kafka/docker/run ${variables} >&2 &
      until nc -z 127.0.0.1 9092; do kill -0 $!; sleep 0.2; done
      kafka-topics --bootstrap-server localhost:9092 --create --topic t >&2
      echo kept | ottla produce t >&2
      ottla consume t
      kill $!; wait $!`
    assert.equal(await run(user, script), 'kept\n')
  }
  await check(context, 'the image has the users root, appuser and ottla', async () => {
    for (const [user, ids] of Object.entries(IDS)) assert.equal(await run(user, 'echo $(id -u):$(id -g)'), `${ids}\n`)
    await run('root', 'chown -R appuser:appuser /var/lib/kafka/data; chgrp root /var/lib/kafka/data')
  })
  await check(context, 'users can write to the same folders as in apache/kafka, and not to the program', async () => {
    const folders = [...USER_FOLDERS, '/etc', '/etc/passwd', '/usr/local/bin', '/opt/ottla/dist/bundle']
    const script = folders.map(folder => `if [ -w ${folder} ]; then echo '${folder}'; fi`).join('\n')
    const writable = async (user: string) => (await run(user, script)).split('\n').slice(0, -1)
    assert.deepEqual(await writable('1000:1000'), USER_FOLDERS)
    assert.deepEqual(await writable(ARBITRARY), GROUP_FOLDERS)
    assert.deepEqual(await writable('1234:1234'), ['/var/lib/kafka/data'])
  })
  for (const user of ['root', 'appuser', ARBITRARY]) {
    await check(context, `the user ${user} runs a node in the data volume`, () =>
      serves(user, `${OPTIONS} KAFKA_LOG_DIRS=/var/lib/kafka/data`),
    )
  }
  await check(context, 'a user of any group runs a node in the default folders', async () => {
    for (const variables of ['', OPTIONS]) await serves('1234:1234', variables)
  })
  await check(context, 'without KAFKA_LOG_DIRS, every way to start uses the volume', async () => {
    for (const command of ['/etc/kafka/docker/run', `/etc/confluent/docker/run ${OPTIONS}`, 'entrypoint start']) {
      const script = `${whileRunning(command, 'true')}; ls /var/lib/kafka/data/meta.properties; ls -A /tmp/k*-logs/`
      const output = await run('appuser', script)
      assert.deepEqual(
        output.split('\n').filter(line => /^[^/]|meta/.test(line)),
        ['/var/lib/kafka/data/meta.properties'],
      )
    }
  })
  await check(
    context,
    'data in the folder of earlier versions is found, and data in two folders is refused',
    async () => {
      const start = '/etc/kafka/docker/run'
      const script = `
      ${whileRunning(`${start} KAFKA_LOG_DIRS=/tmp/kafka-logs`, 'ottla topics create t >&2; echo kept | ottla produce t >&2')}
      ${whileRunning(start, 'ottla consume t')}
      cat /tmp/kafka-logs/meta.properties > /var/lib/kafka/data/meta.properties
      ${start} 2>&1 || echo refused`
      assert.match(await run('appuser', script), /^kept\n.*Set KAFKA_LOG_DIRS.*\nrefused\n$/s)
    },
  )
  await check(context, 'an entry point and an init container set up SCRAM users and ACLs, twice', async () => {
    const { script, output } = securedSetup('/var/lib/kafka', 9092, 9093)
    assert.match(await run('appuser', script), output)
  })
  for (const module of TESTCONTAINERS_MODULES) {
    await check(context, `the script of Testcontainers for ${module} starts a node, without an error`, async () => {
      const ports = { client: 9093, broker: 9092, controller: 9094 }
      const place = { scripts: '/etc/confluent/docker', host: '$(hostname -i)', ports }
      const { variables, shell, steps, awaited } = testcontainersStart(module, place)
      const assignments = Object.entries(variables).map(pair => pair.join('='))
      const script = `
        cat > /tmp/start <<'END'\n${steps.join('\n')}\nEND
        ${assignments.join(' ')} ${shell} /tmp/start > /tmp/log 2> /tmp/errors &
        until grep -qP '${awaited.source}' /tmp/log; do kill -0 $!; sleep 0.2; done
        ottla topics create t -b 127.0.0.1:9093 >&2
        cat /tmp/errors`
      assert.equal(await run('1000:1000', script), '')
    })
  }
  await check(context, 'names are looked up in /etc/hosts, and then in DNS', async () => {
    const files = 'echo nameserver 127.0.0.1 > /etc/resolv.conf; echo 192.0.2.2 listed.test >> /etc/hosts'
    assert.equal(await run('0:0', `${files}; node -e '${LOOKUPS}'`), '192.0.2.1\n192.0.2.2\n')
  })
}
