/** `ottla cluster init`: writes the folders of a secured cluster, or brings them up to date. It uses no network. */
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { parseProperties } from '../../config/properties.js'
import { decodeText } from '../../config/text-file.js'
import { Failure, shellWord, usage } from '../../kafka-client/failure.js'
import { readPemCertificates } from '../../security/tls/pem.js'
import type { AdminSession } from '../admin/session.js'
import { table } from '../admin/table.js'
import { parseDays } from '../certificates.js'
import { writeDurableFile } from '../durable-file.js'
import { adminFiles, EDITABLE, type Files, nodeFiles } from './folders.js'
import { issueKeyStores, type KeyStores, readKeyStores } from './key-stores.js'
import { ADMIN, checkHosts, expectSameLogins, newSite, parseSite, type Site, withHosts } from './site.js'

interface InitFlags {
  readonly hosts?: readonly string[]
  readonly out?: string
  readonly certificates?: string
  readonly days?: string
}

const SITE_FILE = 'cluster.json'
const GIT_IGNORE = '.gitignore'

export async function init(session: AdminSession, flags: InitFlags): Promise<void> {
  const { out = 'ottla-setup', certificates } = flags
  const admin = join(out, ADMIN)
  const before = readSite(out)
  const hosts = flags.hosts && checkHosts(flags.hosts)
  if (before === null && hosts === undefined)
    throw usage(`${out} has no cluster yet. Name its machines: --hosts kafka-1,kafka-2,kafka-3`)
  const site = before === null ? newSite(hosts!, certificates !== undefined) : hosts ? withHosts(before, hosts) : before
  if (site.hasOwnCertificates !== (certificates !== undefined)) {
    throw usage(
      site.hasOwnCertificates
        ? 'this cluster has your own certificates, so add --certificates'
        : `this cluster has a CA of its own in ${admin}, which is never replaced`,
    )
  }
  const nodes = site.nodes.filter(({ isRemoved }) => !isRemoved)
  for (const { host } of before?.nodes.filter(({ isRemoved }) => !isRemoved) ?? []) {
    const path = join(out, host, 'passwords.properties')
    if (existsSync(path)) expectSameLogins(site, propertiesOf(readFileSync(path, 'utf8')))
  }
  const stores =
    certificates === undefined
      ? issueKeyStores(admin, nodes, before === null, Date.now(), parseDays(flags.days))
      : readKeyStores(certificates, nodes, Date.now())
  if (before !== null && certificates !== undefined) expectSameTrust(join(admin, 'ca.pem'), stores.ca)

  // What cannot be made again comes first, so that a second run after a crash continues with it.
  const { newCaKey, ca } = stores
  write(out, { [GIT_IGNORE]: '# This folder has secrets.\n*\n' })
  if (newCaKey !== undefined) write(admin, { 'ca.key': newCaKey, 'ca.pem': ca! })
  write(admin, { [SITE_FILE]: `${JSON.stringify(site, null, 2)}\n` })
  const ofAdmin = adminFiles(site, nodes, ca)
  write(admin, ofAdmin)
  // A node has the administrator's password anyway, and the runbook's commands run on its machine.
  const login = { 'admin.properties': ofAdmin['admin.properties']! }
  for (const node of nodes) {
    const [files, path] = [nodeFiles(site, node, stores), join(out, node.host, 'server.properties')]
    write(join(out, node.host), { ...files, ...login })
    const [kept, wanted] = [readFileSync(path, 'utf8'), files['server.properties']!].map(propertiesOf)
    if (['process.roles', 'controller.quorum.voters'].some(name => kept!.get(name) !== wanted!.get(name)))
      session.terminal.note(
        `Warning: ${path} has other voters than ${SITE_FILE}. To get a new one, delete it and run this again.`,
      )
  }
  await report(session, out, before, site, stores)
}

async function report(session: AdminSession, out: string, before: Site | null, site: Site, stores: KeyStores) {
  const [admin, nodes] = [join(out, ADMIN), site.nodes.filter(({ isRemoved }) => !isRemoved)]
  const rows = site.nodes.map(({ id, host, isVoter, isRemoved }) => ({
    node: id,
    folder: join(out, host),
    roles: isVoter ? 'broker,controller' : 'broker',
    state: isRemoved ? 'left out' : before?.nodes.some(node => node.id === id) ? 'renewed' : 'new',
    certificateUntil: isRemoved
      ? null
      : readPemCertificates(stores.byHost.get(host)!)[0]!.validToDate.toISOString().slice(0, 10),
  }))
  const { host } = nodes.find(node => !before?.nodes.some(({ id }) => id === node.id)) ?? nodes[0]!
  await session.show({ clusterId: site.clusterId, admin, nodes: rows }, [
    ...table(rows, {
      NODE: 'node',
      FOLDER: 'folder',
      ROLES: 'roles',
      STATE: 'state',
      'CERTIFICATE UNTIL': 'certificateUntil',
    }),
    `Keep ${admin} secret and safe: it has the passwords${site.hasOwnCertificates ? '' : ' and the key of the CA'}.`,
    ...(nodes.filter(({ isVoter }) => isVoter).length < 3
      ? ['With fewer than three voters, the cluster stops with one of them: docs/operate/quorum.md#changing-voters']
      : []),
    'Next, for each node (docs/operate/production.md):',
    `  scp -r ${shellWord(join(out, host))} ${host}:`,
    `  ssh ${host} sudo sh ${host}/install`,
  ])
}

function propertiesOf(text: string): ReadonlyMap<string, string> {
  const file = parseProperties(text, '')
  return file.ok ? file.properties : new Map()
}

/** Returns null for a new cluster. Refuses a folder that has other content, which may be what is left of a cluster. */
function readSite(out: string): Site | null {
  const path = join(out, ADMIN, SITE_FILE)
  if (existsSync(path))
    return parseSite(
      path,
      decodeText(readFileSync(path), problem => new Failure(`${path}: ${problem}`)),
    )
  const names = (folder: string) => (existsSync(folder) ? readdirSync(folder) : [])
  const others = [
    ...names(out).filter(name => name !== ADMIN && name !== GIT_IGNORE),
    ...names(join(out, ADMIN)).filter(name => !name.startsWith('ca.')),
  ]
  if (others.length === 0) return null
  throw new Failure(
    `${out} is not empty, but has no ${ADMIN}/${SITE_FILE}. Put that file back, or use another --out for a new cluster`,
  )
}

/** Nodes with different CAs cannot reach each other, so the trust may only grow, or shrink to what it has had. */
function expectSameTrust(path: string, ca: string | null): void {
  const [old, next] = [existsSync(path) ? readFileSync(path, 'utf8') : null, ca].map(
    text => text && readPemCertificates(text).map(String),
  )
  if (old && next ? old.some(one => next.includes(one)) : old === next) return
  throw new Failure(
    `--certificates has another CA than ${path}. To rotate it, first put both into your ca.pem: docs/operate/tls.md#rotate-the-certificate-authority`,
  )
}

function write(folder: string, files: Files): void {
  for (const [name, text] of Object.entries(files)) {
    const path = join(folder, name)
    if (!(EDITABLE.test(name) && existsSync(path))) writeDurableFile(path, text, 'secret')
  }
}
