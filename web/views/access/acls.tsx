import type { AclListing, AclRow } from '#src/services/console/api/access/types.js'
import { api, Badge, Card, Loaded, Notice, url, useData, useParam, visibleName } from '../../ui/index.js'
import { AclDialog } from './acl-dialog.js'
import { EditableTable, type Kind } from './editable-table.js'

/** Describes the resource in words. "orders*" would be ambiguous: it could be a prefix or a literal name. */
function resourceOf({ resourceType, name, pattern }: AclRow): string {
  if (pattern === 'prefixed') return `${resourceType}s starting with ${visibleName(name)}`
  return name === '*' ? `all ${resourceType}s` : `${resourceType} ${visibleName(name)}`
}

const hostOf = ({ host }: AclRow) => (host === '*' ? 'any host' : host)

const ACLS: Kind<AclRow> = {
  noun: 'ACL',
  label: 'ACLs',
  columns: [
    { title: 'Principal', hasNames: true, value: row => row.principal },
    {
      title: 'Rule',
      value: row => `${row.permission} ${row.operation}`,
      cell: row => (
        <>
          <Badge tone={row.permission === 'allow' ? 'good' : 'bad'}>{row.permission}</Badge> {row.operation}
        </>
      ),
    },
    { title: 'Resource', hasNames: true, value: resourceOf },
    { title: 'Host', hasNames: true, value: hostOf, isOptional: true },
  ],
  emptyHint: 'Only super users have access, unless allow.everyone.if.no.acl.found is true.',
  Editor: AclDialog,
  nameOf: row => `${row.principal}: ${row.permission} ${row.operation} on ${resourceOf(row)} from ${hostOf(row)}`,
  warningOf: row =>
    `Only this ACL is deleted. Clients may ${row.permission === 'allow' ? 'lose' : 'gain'} access at once.`,
  remove: (acl, force) => api('POST', '/api/access/acls/delete', { acl, force }),
}

export function Acls() {
  const [principal] = useParam('principal')
  const listing = useData<AclListing>(url('/api/access/acls', { principal: principal || null }), { pollMs: 5000 })
  return (
    <Loaded of={listing}>
      {loaded => (loaded.hasAuthorizer ? <AclTable {...loaded} principal={principal} /> : <NoAuthorizer />)}
    </Loaded>
  )
}

function AclTable({ acls, mistakes = [], isSuperUser, principal }: AclListing & { principal: string }) {
  const mistakeByName = new Map(mistakes.map(mistake => [ACLS.nameOf(mistake.acl), mistake]))
  const markOf = (row: AclRow) => {
    const mistake = mistakeByName.get(ACLS.nameOf(row))
    if (mistake === undefined) return null
    return (
      <>
        <Badge tone="warning">{mistake.isCertain ? 'matches nothing' : 'may match nothing'}</Badge> {mistake.message}
      </>
    )
  }
  const columns = [
    ...ACLS.columns,
    ...(mistakes.length > 0 ? [{ title: 'Problem', hasNames: true, cell: markOf }] : []),
  ]
  return (
    <>
      {principal !== '' && (
        <Notice title={`ACLs that apply to ${principal}`} action={<a href="/access?tab=acls">Show all ACLs</a>}>
          {isSuperUser
            ? 'This is a super user, who may do everything whatever the ACLs say.'
            : 'They include the ACLs for all users (User:*).'}
        </Notice>
      )}
      <EditableTable kind={{ ...ACLS, columns }} rows={acls} />
    </>
  )
}

function NoAuthorizer() {
  return (
    <Card title="This cluster has no authorizer">
      <p>
        Every client that can connect may do everything. To use ACLs, set these configs on all nodes and restart them:
      </p>
      <pre>
        {'authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\nsuper.users=User:admin'}
      </pre>
      <p class="muted">The super users must include the principal with which the nodes connect to each other.</p>
    </Card>
  )
}
