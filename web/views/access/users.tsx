import { useState } from 'preact/hooks'
import type { ScramUser } from '#src/services/console/api/access/types.js'
import { api, Dialog, Loaded, notify, TextField, url, useData } from '../../ui/index.js'
import { Choices } from '../shared/choices.js'
import { EditableTable, type EditorProps, type Kind } from './editable-table.js'

const MECHANISMS = ['SCRAM-SHA-256', 'SCRAM-SHA-512']
const ITERATIONS = { min: 4096, max: 16_384 }

const mechanismsOf = (row: ScramUser) => row.credentials.map(({ mechanism }) => mechanism)
const iterationsOf = (row: ScramUser) => Math.max(...row.credentials.map(({ iterations }) => iterations))

const USERS: Kind<ScramUser> = {
  noun: 'user',
  label: 'Users',
  columns: [
    { title: 'User', hasNames: true, value: row => row.user },
    { title: 'Mechanisms', value: row => mechanismsOf(row).join(', ') },
    { title: 'Iterations', value: iterationsOf, isNumeric: true, isOptional: true },
    {
      title: 'Permissions',
      cell: row => <a href={url('/access', { tab: 'acls', principal: `User:${row.user}` })}>Show ACLs</a>,
      isOptional: true,
    },
  ],
  emptyHint: 'The cluster stores only SCRAM users. Users who authenticate with PLAIN, OAuth or mTLS are not listed.',
  Editor: UserDialog,
  nameOf: row => row.user,
  warningOf: () =>
    'Applications that authenticate with these passwords are disconnected at once, and cannot reconnect. ' +
    "The user's delegation tokens are removed. The user's ACLs and quotas stay.",
  remove: ({ user }, force) => api('POST', '/api/access/users/delete', { user, force }),
}

export function Users() {
  const users = useData<ScramUser[]>('/api/access/users', { pollMs: 5000 })
  return <Loaded of={users}>{rows => <EditableTable kind={USERS} rows={rows} />}</Loaded>
}

function UserDialog({ row, onClose }: EditorProps<ScramUser>) {
  const [name, setName] = useState('')
  const [password, setPassword] = useState('')
  const [repeated, setRepeated] = useState('')
  const [mechanisms, setMechanisms] = useState(row ? mechanismsOf(row) : MECHANISMS)
  const [initial] = useState(String(row ? iterationsOf(row) : ITERATIONS.min))
  const [iterations, setIterations] = useState(initial)
  const save = async () => {
    if (password !== repeated) throw new Error('The passwords differ.')
    const user = row?.user ?? name.trim()
    const count = row && iterations === initial ? undefined : Number(iterations)
    await api('POST', '/api/access/users', { user, password, mechanisms, iterations: count, isNew: !row })
    notify(`Set the password of ${user}.`)
  }
  const secret = { type: 'password', autocomplete: 'new-password', required: true } as const
  return (
    <Dialog
      title={row ? `New password for ${row.user}` : 'Add user'}
      canSubmit={mechanisms.length > 0}
      onSubmit={save}
      onClose={onClose}
    >
      {row ? (
        <p>The old password stops working, with all mechanisms.</p>
      ) : (
        <TextField label="Name" required value={name} onChange={setName} />
      )}
      <div class="fields">
        <TextField label="Password" {...secret} value={password} onChange={setPassword} />
        <TextField label="Password again" {...secret} value={repeated} onChange={setRepeated} />
      </div>
      <Choices label="Mechanisms" options={MECHANISMS} value={mechanisms} onChange={setMechanisms} />
      <TextField
        label="Iterations"
        type="number"
        required
        {...ITERATIONS}
        value={iterations}
        onChange={setIterations}
      />
    </Dialog>
  )
}
