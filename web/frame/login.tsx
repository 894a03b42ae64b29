import { useLayoutEffect, useState } from 'preact/hooks'
import { SESSION_PATH } from '../ui/api.js'
import { api, Card, Form, Notice, Page, TextField, useSession } from '../ui/index.js'
import { setKey } from '../ui/session.js'

/** The sign-in form. It leaves the URL unchanged, so a shared link opens once the user has signed in. */
export function Login({ hasExpired }: { hasExpired: boolean }) {
  const { login, clusterName } = useSession()
  const usesToken = login === 'token'
  const [username, setUsername] = useState('')
  const [secret, setSecret] = useState('')
  useLayoutEffect(() => document.querySelector('input')?.focus(), [])
  const logIn = async () => {
    const body = usesToken ? { token: secret.trim() } : { username, password: secret }
    setKey((await api<{ key: string }>('POST', SESSION_PATH, body)).key)
  }
  return (
    <main class="entrance">
      <span class="brand">Ottla</span>
      <Page title="Sign in" description={usesToken ? 'This console needs a token.' : 'Use your Kafka credentials.'}>
        {clusterName !== null && (
          <p>
            Cluster <strong>{clusterName}</strong>
          </p>
        )}
        {hasExpired && <Notice>Your session has ended. Sign in again to continue.</Notice>}
        <Card>
          <Form submitLabel="Sign in" onSubmit={logIn}>
            {!usesToken && (
              <TextField label="User name" autocomplete="username" required value={username} onChange={setUsername} />
            )}
            <TextField
              label={usesToken ? 'Token' : 'Password'}
              type="password"
              autocomplete="current-password"
              required
              value={secret}
              onChange={setSecret}
            />
          </Form>
        </Card>
      </Page>
    </main>
  )
}
