import { useState } from 'preact/hooks'
import type { ClientList, ConnectedClient } from '#src/services/console/api/timeline/types.js'
import {
  Card,
  type Column,
  Empty,
  Form,
  Loaded,
  links,
  navigate,
  Page,
  Table,
  TextField,
  useData,
  visibleName,
} from '../../ui/index.js'
import { ShortList } from '../shared/short-list.js'

export const NO_CLIENT_ID = '(no client id)'

function listColumn(title: string, key: 'users' | 'addresses' | 'software'): Column<ConnectedClient> {
  const cell = (row: ConnectedClient) => <ShortList of={row[key]} shownMax={5} />
  return { title, hasNames: true, isOptional: true, value: row => row[key].join(', ') || null, cell }
}

const COLUMNS: readonly Column<ConnectedClient>[] = [
  {
    title: 'Client id',
    hasNames: true,
    value: row => row.clientId,
    cell: row => <a href={links.timeline(row.clientId)}>{visibleName(row.clientId) || NO_CLIENT_ID}</a>,
  },
  listColumn('User', 'users'),
  listColumn('Address', 'addresses'),
  listColumn('Software', 'software'),
  { title: 'Connections', value: row => row.connections, isNumeric: true },
]

export function Clients() {
  const list = useData<ClientList>('/api/clients', { pollMs: 2000 })
  const [typed, setTyped] = useState('')
  return (
    <Page title="Timeline" description="Choose a client to see its requests as they arrive.">
      <Loaded of={list}>
        {({ nodeId, clients }) => (
          <>
            <Card title={`Connected to broker ${nodeId}`}>
              <Table
                label="Clients"
                rows={clients}
                columns={COLUMNS}
                rowKey={row => row.clientId}
                sort="client id"
                filterLabel="Filter clients"
                empty={<Empty title="No client is connected" />}
              />
            </Card>
            <Card title="Wait for a client">
              <Form submitLabel="Watch" onSubmit={() => navigate(links.timeline(typed.trim()))}>
                <TextField
                  label="Client id"
                  hint="Watch a client before it connects to see its first requests and its authentication."
                  value={typed}
                  onChange={setTyped}
                  required
                />
              </Form>
            </Card>
          </>
        )}
      </Loaded>
    </Page>
  )
}
