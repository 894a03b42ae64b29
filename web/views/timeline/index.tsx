import { Notice, Page, useParams, useSession } from '../../ui/index.js'
import { Clients } from './clients.js'
import { Requests } from './requests.js'

export function View() {
  const clientId = useParams().get('client')
  if (useSession().nodeId !== null)
    return clientId === null ? <Clients /> : <Requests key={clientId} clientId={clientId} />
  return (
    <Page title="Timeline">
      <Notice title="The timeline needs the console of a broker">
        This console is a Kafka client, and the protocol does not show one client the requests of another. Start an
        Ottla broker with <code>ottla start --console</code> and open its console.
      </Notice>
    </Page>
  )
}
