import { part } from '../../harness/checks.js'
import { toggle } from '../../harness/flags.js'
import { defineSuite } from '../../harness/suite.js'
import { installPrograms } from '../mixed/programs.js'
import type { NodeGroup } from '../node-group.js'
import { installLibraries, javaClient } from './clients.js'
import { clusterChecks } from './cluster.js'
import type { SecurityContext } from './context.js'
import { embeddedChecks } from './embedded.js'
import { guideChecks } from './guide.js'
import { JavaTools } from './java-tools.js'
import { quotaChecks, sessionChecks } from './limits.js'
import { loginOf } from './login.js'
import { matrixChecks } from './matrix.js'
import { mixedChecks } from './mixed.js'
import { securedPlan, withNodes } from './plan.js'
import { toolChecks } from './tools.js'

type Part = (context: SecurityContext) => Promise<void>

const PARTS: Readonly<Record<string, { about: string; run: Part }>> = {
  clients: { about: 'each client with each kind of authentication', run: onOneNode('clients', matrixChecks) },
  sessions: { about: 'clients re-authenticate', run: onOneNode('sessions', sessionChecks) },
  quotas: { about: 'clients are throttled', run: onOneNode('quotas', quotaChecks) },
  tools: { about: "Kafka's tools for security", run: onOneNode('tools', toolChecks) },
  embedded: { about: 'an embedded broker', run: embeddedChecks },
  guide: { about: 'the files and commands of docs/operate/security.md', run: guideChecks },
  cluster: { about: 'a secured cluster under load', run: clusterChecks },
  mixed: { about: 'nodes of Ottla and Apache Kafka in one secured cluster', run: mixedChecks },
}

export const suite = defineSuite({
  about: `Tests TLS, SASL, ACLs and quotas with real clients, Kafka's tools and nodes of Apache Kafka. With UPDATE=1,
the part clients rewrites its table in docs/reference/client-logins.md.`,
  parts: PARTS,
  flags: { kafka: toggle('test Apache Kafka in the parts that allow it, to validate the checks themselves') },
  async install() {
    await installPrograms()
    await installLibraries()
  },
  async run(parent, { flags, parts }) {
    const libraries = await installLibraries()
    const tools = new JavaTools()
    parent.defer(() => tools.end())
    const kind = flags.kafka ? 'kafka' : 'ottla'
    const context: SecurityContext = { ...parent, kind, tools, libraries, clients: [...libraries, javaClient(tools)] }
    for (const name of parts) await part(context, name, PARTS[name]!.run)
  },
})

function onOneNode(name: string, checks: (context: SecurityContext, nodes: NodeGroup) => Promise<void>): Part {
  return context =>
    withNodes(securedPlan(name, [{ kind: context.kind, id: 1, roles: 'broker,controller' }]), async nodes => {
      await context.tools.allowAlice(loginOf(nodes, 'admin'))
      await context.tools.untilGroupsWork(loginOf(nodes, 'alice'))
      await checks(context, nodes)
    })
}
