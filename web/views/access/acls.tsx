import type { AclListing, AclRow } from '#src/services/console/api/access/types.js'
import { api, Badge, Card, Loaded, useData } from '../../ui/index.js'
import { AclDialog } from './acl-dialog.js'
import { EditableTable, type Kind } from './editable-table.js'

/** Describes the resource in words. "orders*" would be ambiguous: it could be a prefix or a literal name. */
function resourceOf({ resourceType, name, pattern }: AclRow): string {
  if (pattern === 'prefixed') return `${resourceType}s starting with ${name}`
  return name === '*' ? `all ${resourceType}s` : `${resourceType} ${name}`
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
  remove: acl => api('POST', '/api/access/acls/delete', { acl }),
}

export function Acls() {
  const listing = useData<AclListing>('/api/access/acls', { pollMs: 5000 })
  return (
    <Loaded of={listing}>
      {({ hasAuthorizer, acls }) => (hasAuthorizer ? <EditableTable kind={ACLS} rows={acls} /> : <NoAuthorizer />)}
    </Loaded>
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
