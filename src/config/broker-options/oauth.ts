import {
  ANY_LIST,
  atLeast,
  between,
  boolean,
  className,
  double,
  int,
  list,
  long,
  oneOfIgnoringCase,
  password,
  short,
  string,
} from '../option.js'

/** Broker options of SASL logins, OAuth and delegation tokens. */
export const oauthOptions = {
  'sasl.login.refresh.window.factor': double(0.8, "Fraction of a token's lifetime after which it is refreshed.", {
    mode: 'per-broker',
  }),
  'sasl.login.refresh.window.jitter': double(
    0.05,
    'Largest random jitter that is added to the refresh time of a token, as a fraction.',
    { mode: 'per-broker' },
  ),
  'sasl.login.refresh.min.period.seconds': short(60, 'Shortest time between two refreshes of a token.', {
    mode: 'per-broker',
  }),
  'sasl.login.refresh.buffer.seconds': short(300, 'Time before expiry at which a token is refreshed at the latest.', {
    mode: 'per-broker',
  }),
  'sasl.login.connect.timeout.ms': int(null, 'Time limit for connecting to the authentication provider.'),
  'sasl.login.read.timeout.ms': int(null, 'Time limit for reading from the authentication provider.'),
  'sasl.login.retry.backoff.max.ms': long(10_000, 'Largest pause before a token request is retried.'),
  'sasl.login.retry.backoff.ms': long(100, 'First pause before a token request is retried.'),
  'sasl.oauthbearer.jwt.retriever.class': className(
    'org.apache.kafka.common.security.oauthbearer.DefaultJwtRetriever',
    'Class that obtains OAuth tokens.',
  ),
  'sasl.oauthbearer.jwt.validator.class': className(
    'org.apache.kafka.common.security.oauthbearer.DefaultJwtValidator',
    'Class that checks OAuth tokens.',
  ),
  'sasl.oauthbearer.scope': string(null, 'Scope asked for with a token.'),
  'sasl.oauthbearer.client.credentials.client.id': string(null, 'Client id at the OAuth provider.'),
  'sasl.oauthbearer.client.credentials.client.secret': password('Client secret at the OAuth provider.'),
  'sasl.oauthbearer.assertion.algorithm': string('RS256', 'Algorithm that signs a client assertion.', {
    rule: oneOfIgnoringCase(['ES256', 'RS256']),
  }),
  'sasl.oauthbearer.assertion.claim.aud': string(null, 'Audience claim of a client assertion.'),
  'sasl.oauthbearer.assertion.claim.exp.seconds': int(300, 'Lifetime of a client assertion.', {
    rule: between(0, 86_400),
  }),
  'sasl.oauthbearer.assertion.claim.iss': string(null, 'Issuer claim of a client assertion.'),
  'sasl.oauthbearer.assertion.claim.jti.include': boolean(
    false,
    'Whether a client assertion carries an id of its own.',
  ),
  'sasl.oauthbearer.assertion.claim.nbf.seconds': int(
    60,
    'How far the not-before claim of a client assertion lies in the past.',
    { rule: between(0, 3600) },
  ),
  'sasl.oauthbearer.assertion.claim.sub': string(null, 'Subject claim of a client assertion.'),
  'sasl.oauthbearer.assertion.file': string(null, 'File with a ready client assertion.'),
  'sasl.oauthbearer.assertion.private.key.file': string(null, 'File with the key that signs a client assertion.'),
  'sasl.oauthbearer.assertion.private.key.passphrase': password('Passphrase of that key.'),
  'sasl.oauthbearer.assertion.template.file': string(null, 'File with headers and claims for a client assertion.'),
  'sasl.oauthbearer.scope.claim.name': string('scope', 'Claim of a token that holds its scope.'),
  'sasl.oauthbearer.sub.claim.name': string('sub', 'Claim of a token that holds its subject.'),
  'sasl.oauthbearer.token.endpoint.url': string(null, 'URL from which OAuth tokens are requested.'),
  'sasl.oauthbearer.jwks.endpoint.url': string(null, "URL of the provider's keys."),
  'sasl.oauthbearer.jwks.endpoint.refresh.ms': long(3_600_000, "Pause between two reads of the provider's keys."),
  'sasl.oauthbearer.jwks.endpoint.retry.backoff.ms': long(
    100,
    "First pause before the provider's keys are read again.",
  ),
  'sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms': long(
    10_000,
    "Largest pause before the provider's keys are read again.",
  ),
  'sasl.oauthbearer.clock.skew.seconds': int(30, 'Tolerated clock difference in tokens.'),
  'sasl.oauthbearer.allow.unverified.audience': boolean(false, 'Accepts tokens whose audience is not checked.'),
  'sasl.oauthbearer.expected.audience': list('', 'Audiences of which a token must name one.', { rule: ANY_LIST }),
  'sasl.oauthbearer.allow.unverified.issuer': boolean(false, 'Accepts tokens whose issuer is not checked.'),
  'sasl.oauthbearer.expected.issuer': string(null, 'Issuer that a token must name.'),
  'delegation.token.secret.key': password('Secret that signs delegation tokens; without it there are none.'),
  'delegation.token.max.lifetime.ms': long(604_800_000, 'Longest life of a delegation token with renewals.', {
    rule: atLeast(1),
  }),
  'delegation.token.expiry.time.ms': long(86_400_000, 'Life of a delegation token until it must be renewed.', {
    rule: atLeast(1),
  }),
  'delegation.token.expiry.check.interval.ms': long(
    3_600_000,
    'Pause between two checks for expired delegation tokens.',
    { rule: atLeast(1) },
  ),
  'add.partitions.to.txn.retry.backoff.max.ms': int(
    100,
    'Largest pause before a partition is verified with the transaction coordinator again.',
    { rule: atLeast(0) },
  ),
  'add.partitions.to.txn.retry.backoff.ms': int(
    20,
    'First pause before a partition is verified with the transaction coordinator again.',
    { rule: atLeast(1) },
  ),
}
