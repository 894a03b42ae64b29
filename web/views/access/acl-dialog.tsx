import { useState } from 'preact/hooks'
import type { AclRow } from '#src/services/console/api/access/types.js'
import { api, Dialog, formatCount, notify, Select, TextField } from '../../ui/index.js'
import { Choices } from '../shared/choices.js'
import type { EditorProps } from './editable-table.js'
import { useInsistence } from './insistence.js'

const CONFIGS = ['describe-configs', 'alter-configs']
/** The operations that brokers check, by resource type. */
const OPERATIONS: Readonly<Record<string, readonly string[]>> = {
  topic: ['read', 'write', 'describe', 'create', 'delete', 'alter', ...CONFIGS],
  group: ['read', 'describe', 'delete', ...CONFIGS],
  cluster: ['describe', 'create', 'alter', ...CONFIGS, 'cluster-action', 'idempotent-write'],
  'transactional-id': ['write', 'describe', 'two-phase-commit'],
  'delegation-token': ['describe'],
  user: ['create-tokens', 'describe-tokens'],
}
const PATTERNS = [
  { value: 'literal', label: 'the whole name' },
  { value: 'prefixed', label: 'a prefix' },
]
const NEW = { principal: '', resourceType: 'topic', name: '', pattern: 'literal', permission: 'allow', host: '*' }

export function AclDialog({ row, onClose }: EditorProps<AclRow>) {
  const [acl, setAcl] = useState<typeof NEW>(row ?? NEW)
  const [chosen, setChosen] = useState(row ? [row.operation] : [])
  const field = (key: keyof typeof NEW) => ({
    required: true,
    value: acl[key],
    onChange: (value: string) => setAcl(old => ({ ...old, [key]: value })),
  })
  const isCluster = acl.resourceType === 'cluster'
  const own = row?.resourceType === acl.resourceType ? [row.operation] : []
  const offered = [...new Set([...(OPERATIONS[acl.resourceType] ?? []), 'all', ...own])]
  const operations = chosen.filter(operation => offered.includes(operation))
  const { attempt, question } = useInsistence(JSON.stringify([acl, operations]), 'Save it anyway')
  const save = async () => {
    // Trim edited fields, because an ACL with a pasted space would look right but match nothing.
    const typed = (key: keyof typeof NEW) => (acl[key] === row?.[key] ? acl[key] : acl[key].trim())
    const resource = isCluster ? { name: 'kafka-cluster', pattern: 'literal' } : { name: typed('name') }
    const common = { ...acl, ...resource, principal: typed('principal'), host: typed('host') }
    const acls = operations.map(operation => ({ ...common, operation }))
    const isDone = await attempt(force => api('POST', '/api/access/acls', { acls, replaces: row ?? undefined, force }))
    if (isDone) notify(`Saved ${formatCount(acls.length, 'ACL')}.`)
    return isDone
  }
  return (
    <Dialog title={row ? 'Edit ACL' : 'Add ACL'} canSubmit={operations.length > 0} onSubmit={save} onClose={onClose}>
      <div class="fields">
        <TextField label="Principal" hint="User:alice, or User:* for all" {...field('principal')} />
        <TextField label="Host" hint="An IP address, or * for all" {...field('host')} />
      </div>
      <div class="fields">
        <Select label="Permission" options={['allow', 'deny']} {...field('permission')} />
        <Select label="Resource type" options={Object.keys(OPERATIONS)} {...field('resourceType')} />
      </div>
      {!isCluster && (
        <div class="fields">
          <TextField
            label="Resource name"
            hint={acl.pattern === 'literal' ? 'One name, or a single * for all' : 'Do not add * at the end'}
            {...field('name')}
          />
          <Select label="Match as" options={PATTERNS} {...field('pattern')} />
        </div>
      )}
      <Choices label="Operations" options={offered} value={operations} onChange={setChosen} />
      <p class="hint">
        Deny wins over allow. Once a resource has an ACL, only super users and principals with an allow ACL can use it.
        This also applies to you.
      </p>
      {question}
    </Dialog>
  )
}
