import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { X509Certificate } from 'node:crypto'
import { appendFileSync, cpSync, globSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { writeCertificates } from '#src/cli/certificates.js'
import { loadConfig } from '#src/cli/node/load-config.js'
import { scratchFolder } from '../../../support/system/scratch-folder.js'
import { commandsFor } from '../admin/run.js'

const commands = commandsFor(null)
const DAY_MS = 86_400_000

function setupIn(t: TestContext) {
  const out = join(scratchFolder(t), 'setup')
  const read = (path: string) => readFileSync(join(out, path), 'utf8')
  const files = () =>
    globSync('**', { cwd: out })
      .filter(path => statSync(join(out, path)).isFile())
      .sort()
  const contents = () => Object.fromEntries(files().map(path => [path, read(path)]))
  const line = (flags: string) => `cluster init --out ${out} ${flags}`.trim()
  const init = (flags = '') => commands.json(line(flags))
  /** The command must fail, and change no file. */
  const refuses = async (flags: string, status: number, message: RegExp) => {
    const before = contents()
    await commands.fails(line(flags), status, message)
    assert.deepEqual(contents(), before)
  }
  /** Loads a node's configs as if its folder were /etc/ottla. */
  const configOf = (host: string) => {
    const path = join(scratchFolder(t), 'server.properties')
    writeFileSync(path, read(`${host}/server.properties`).replaceAll('/etc/ottla', join(out, host)))
    const loaded = loadConfig(path, { override: {} })
    assert.deepEqual(loaded.ok ? loaded.warnings : loaded.lines, [])
    return (loaded as Extract<typeof loaded, { ok: true }>).config
  }
  return { out, read, files, contents, init, refuses, configOf }
}

test('each node gets valid configs and only its own key, and no other user can read a file', async t => {
  const { out, read, files, init, configOf } = setupIn(t)
  const { nodes, clusterId } = await init('--hosts A.example.com,b,10.0.0.3,d')
  assert.deepEqual(
    nodes.map(({ roles }: { roles: string }) => roles),
    [...Array(3).fill('broker,controller'), 'broker'],
  )
  const { node } = configOf('d')
  assert.deepEqual([node.nodeId, node.quorumVoters.map(({ host }) => host)], [4, ['a.example.com', 'b', '10.0.0.3']])
  assert.equal(configOf('a.example.com').node.roles.controller, true)
  assert.equal(new X509Certificate(read('10.0.0.3/node.pem')).subjectAltName, 'IP Address:10.0.0.3')
  assert.match(read('b/ottla.env'), new RegExp(clusterId))

  const holdersOf = (secret: string) => files().filter(path => read(path).includes(secret))
  assert.deepEqual(holdersOf(read('admin/ca.key')), ['admin/ca.key'])
  const { admin } = JSON.parse(read('admin/cluster.json')).passwords
  assert.deepEqual(
    holdersOf(admin).filter(path => !path.endsWith('passwords.properties')),
    ['10.0.0.3', 'a.example.com', 'admin']
      .map(name => `${name}/admin.properties`)
      .concat('admin/cluster.json', 'b/admin.properties', 'd/admin.properties'),
  )
  assert.deepEqual(
    [...globSync('**', { cwd: out })].filter(path => statSync(join(out, path)).mode & 0o077),
    [],
  )
})

test('a second run renews certificates, adds hosts in any order, and keeps ids, passwords, the CA and edits', async t => {
  const { out, read, contents, init, configOf } = setupIn(t)
  await init('--hosts a,b,c')
  appendFileSync(join(out, 'a/server.properties'), 'broker.rack=1\n')
  const before = contents()
  await init('--days 30')
  const changed = Object.entries(contents()).filter(([path, text]) => before[path] !== text)
  assert.deepEqual(
    changed.map(([path]) => path),
    ['a/node.pem', 'b/node.pem', 'c/node.pem'],
  )
  assert.ok(Math.abs(new X509Certificate(read('a/node.pem')).validToDate.getTime() - Date.now() - 30 * DAY_MS) < DAY_MS)

  await init('--hosts d,c,b,a')
  assert.deepEqual(
    ['a', 'b', 'c', 'd'].map(host => configOf(host).node.nodeId),
    [1, 2, 3, 4],
  )
  await init('--hosts a,b,c,e')
  assert.equal(configOf('e').node.nodeId, 5)
  assert.match(read('admin/prometheus/prometheus.yml'), /"c:9404","e:9404"/)
  await init('--hosts a,b,e')
  assert.match(read('admin/clients/java.properties'), /servers=a:9092,b:9092,e:9092$/m)
})

test('mistakes change nothing, and never lead to a second CA or id', async t => {
  const { out, read, init, refuses } = setupIn(t)
  await refuses('', 2, /has no cluster yet/)
  for (const hosts of ['a:9092', '../a', '0.0.0.0', '10.0.0', '::1'])
    await refuses(`--hosts ${hosts}`, 2, /allowed is a host name/)
  await refuses('--hosts admin', 2, /is the administrator's/)
  await refuses('--hosts a,A', 2, /has a twice/)
  await refuses('--hosts a --days 0', 2, /--days/)
  await init('--hosts a,b,c')
  await refuses('--hosts a,d', 2, /lacks the voters b and c|lacks the voters b, c/)
  await refuses('--hosts d', 2, /list them all: --hosts a,b,c,d/)
  await refuses(`--certificates ${out}`, 2, /never replaced/)

  const [path, site] = [join(out, 'admin/cluster.json'), read('admin/cluster.json')]
  for (const [text, message] of [
    [site.slice(0, 200), /not valid JSON/],
    [site.replace(/"admin": "\w+"/, '"admin": "a\\" b"'), /password of admin/],
    [site.replace('"version": 1', '"version": 2'), /newer version/],
  ] as const) {
    writeFileSync(path, text)
    await refuses('', 1, message)
  }
  rmSync(path)
  await refuses('--hosts a,b,c', 1, /is not empty, but has no admin\/cluster\.json/)
  writeFileSync(path, site)
  rmSync(join(out, 'admin/ca.key'))
  await refuses('', 1, /cannot use the authority/)
  rmSync(join(out, 'admin/ca.pem'))
  await refuses('', 1, /Put them back/)
})

test('a user can bring a CA, or certificates, which are checked', async t => {
  const [own, other] = [scratchFolder(t), scratchFolder(t)]
  writeCertificates({ out: own, node: ['a=a', 'b=b', 'c=elsewhere'] }, Date.now())
  writeCertificates({ out: other, node: ['a=a', 'b=b'] }, Date.now())
  writeCertificates({ out: own, node: ['old=old'], days: '1' }, Date.now() - 2 * DAY_MS)
  const { read, files, init, refuses, configOf } = setupIn(t)
  await refuses(`--hosts a,c --certificates ${own}`, 1, /is not for c/)
  await refuses(`--hosts a,old --certificates ${own}`, 1, /has expired/)
  await refuses(`--hosts a,d --certificates ${own}`, 1, /d\.pem.*no such file/)
  rmSync(join(own, 'b.pem'))
  await init(`--hosts a,b --certificates ${own}`)
  assert.deepEqual([configOf('b').node.quorumVoters.length, files().includes('admin/ca.key')], [1, false])
  assert.equal(read('b/ca.pem'), readFileSync(join(own, 'ca.pem'), 'utf8'))
  await refuses('', 2, /add --certificates/)
  await refuses(`--certificates ${other}`, 1, /has another CA/)
  cpSync(join(other, 'a.pem'), join(own, 'a.pem'))
  await refuses(`--certificates ${own}`, 1, /leads to no root certificate in ca\.pem/)
  rmSync(join(other, 'ca.pem'))
  await refuses(`--certificates ${other}`, 1, /leads to no public CA/)

  const withCa = setupIn(t)
  for (const name of ['ca.pem', 'ca.key']) cpSync(join(own, name), join(withCa.out, 'admin', name))
  await withCa.init('--hosts a')
  assert.ok(
    new X509Certificate(withCa.read('a/node.pem')).checkIssued(new X509Certificate(readFileSync(join(own, 'ca.pem')))),
  )
})

test('after a voter is replaced, the folders get the new quorum, and a kept file with the old one is named', async t => {
  const { out, read, init, configOf } = setupIn(t)
  await init('--hosts a,b,c,d')
  writeFileSync(
    join(out, 'admin/cluster.json'),
    read('admin/cluster.json').replace('"isVoter": false', '"isVoter": true'),
  )
  const renew = async () => (await commands.run(`cluster init --out ${out} --hosts b,c,d`)).stderr
  assert.equal((await renew()).match(/server\.properties has other voters/g)?.length, 3)
  for (const host of ['b', 'c', 'd']) rmSync(join(out, host, 'server.properties'))
  assert.equal(await renew(), '')
  const { node } = configOf('d')
  assert.deepEqual([node.roles.controller, node.quorumVoters.map(({ host }) => host)], [true, ['b', 'c', 'd']])
})

test('git ignores the folder', async t => {
  const { out, init } = setupIn(t)
  await init('--hosts a')
  execFileSync('git', ['init', '-q', dirname(out)])
  assert.equal(execFileSync('git', ['-C', dirname(out), 'status', '--porcelain'], { encoding: 'utf8' }), '')
})

test('the password with which nodes log in cannot change, but the spare one can', async t => {
  const { out, read, init, refuses } = setupIn(t)
  await init('--hosts a,b,c')
  const edit = (from: string, to: string) =>
    writeFileSync(join(out, 'admin/cluster.json'), read('admin/cluster.json').replace(from, to))
  const renamed = (user: string) => [`"${user}": "`, `"${user}": "new-`] as const
  const undo = (user: string) => edit(renamed(user)[1], renamed(user)[0])
  edit(...renamed('node'))
  await refuses('', 1, /password of node has changed while nodes log in with it/)
  edit('"nodeUser": "node"', '"nodeUser": "node2"')
  await refuses('', 1, /password of node has changed/)
  undo('node')
  edit(...renamed('node2'))
  await refuses('', 1, /password of node2 has changed/)
  undo('node2')
  await init()
  edit(...renamed('node'))
  await init()
  assert.match(read('b/passwords.properties'), /^node=new-.*^login\.user=node2$/ms)
})

test('certificates that clients would refuse are refused: without their root, or not for servers', async t => {
  const folder = scratchFolder(t)
  const issue = (name: string, issuer: string | null, ...extensions: string[]) => {
    const signer = issuer === null ? [] : ['-CA', `${issuer}.crt`, '-CAkey', `${issuer}.key`]
    const files = ['-subj', `/CN=${name}`, '-keyout', `${name}.key`, '-out', `${name}.crt`]
    const flags = [...'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes'.split(' '), ...files, ...signer]
    execFileSync('openssl', [...flags, ...extensions.flatMap(one => ['-addext', one])], { cwd: folder, stdio: 'pipe' })
    return readFileSync(join(folder, `${name}.crt`), 'utf8')
  }
  const [root, middle] = [issue('root', null), issue('middle', 'root')]
  issue('a', 'middle', 'subjectAltName=DNS:a')
  issue('b', 'middle', 'subjectAltName=DNS:b', 'extendedKeyUsage=clientAuth')
  const [own, withCa] = [setupIn(t), setupIn(t)]
  cpSync(join(folder, 'middle.key'), join(withCa.out, 'admin/ca.key'))
  const trust = (text: string) => {
    for (const place of [folder, join(withCa.out, 'admin')]) writeFileSync(join(place, 'ca.pem'), text)
  }
  trust(middle)
  await own.refuses(`--hosts a --certificates ${folder}`, 1, /no root certificate/)
  await withCa.refuses('--hosts a', 1, /no root certificate/)
  trust(middle + root)
  await own.refuses(`--hosts b --certificates ${folder}`, 1, /lacks serverAuth/)
  const sealed = ['pkey', '-in', 'root.key', '-aes128', '-passout', 'pass:secret', '-out', 'c.pem']
  execFileSync('openssl', sealed, { cwd: folder })
  await own.refuses(`--hosts c --certificates ${folder}`, 1, /decrypt it with/)
  await own.init(`--hosts a --certificates ${folder}`)
  await withCa.init('--hosts a')
  assert.equal(withCa.read('admin/clients/ca.pem'), middle + root)
})

test('the stored sample of cluster.json keeps its ids and passwords', async t => {
  const { out, read, init, configOf } = setupIn(t)
  writeCertificates({ out: join(out, 'admin') }, Date.now())
  cpSync('test/releases/setup/cluster.json', join(out, 'admin/cluster.json'))
  assert.equal((await init('--hosts a,b,c,e')).clusterId, 'MkU3OEVBNTcwNTJENDM2Qg')
  assert.deepEqual([configOf('e').node.nodeId, read('admin/prometheus/token')], [5, 'sample-token-of-metrics'])
})
