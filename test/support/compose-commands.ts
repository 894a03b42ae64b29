/** What the health checks and init containers of Compose files run in a Kafka image. */

export interface ComposeCommand {
  /** A command for `sh -c`. */
  readonly command: string
  readonly status: number
  /** Matches standard output followed by standard error. */
  readonly output: RegExp
}

/**
 * The commands in the order in which they must run, for a new single node whose plaintext listener has this port.
 * `root` stands before absolute paths.
 */
export function composeCommands(port: number, root = ''): readonly ComposeCommand[] {
  const server = `--bootstrap-server localhost:${port}`
  const create = `kafka-topics ${server} --create --topic orders`
  const versions = /^\S+:\d+ \(id: 1 rack: null isFenced: false\) -> \(\n\tProduce\(0\): 0 to (\d+) \[usable: \1\],\n/
  const described = new RegExp(
    '^Topic: orders\tTopicId: [\\w-]{22}\tPartitionCount: 2\tReplicationFactor: 1\tConfigs: .*policy=compact,delete.*\n' +
      '(\tTopic: orders\tPartition: [01]\tLeader: 1\tReplicas: 1\tIsr: 1\tElr: \tLastKnownElr: \n){2}$',
  )
  const rows: readonly (readonly [string, number, RegExp])[] = [
    [`nc -z localhost ${port} || exit -1`, 0, /^$/],
    [`nc -vz -w 60 localhost ${port} && nc localhost ${port} -zw60`, 0, /^Connection to .* succeeded!\n$/],
    [`nc localhost ${port}`, 1, /^nc: -z is missing\. .*`ottla health`/],
    [`timeout 60 bash -c 'cat < /dev/null > /dev/tcp/localhost/${port}'`, 0, /^$/],
    [`for i in $(seq 1 2); do echo -n > /dev/tcp/127.0.0.1/${port}; done`, 0, /^$/],
    [`cub kafka-ready -b localhost:${port} 1 60`, 0, /^$/],
    [`cub kafka-ready 2 1 -b localhost:${port}`, 1, /^ottla: /],
    [
      `${create} --if-not-exists --partitions 2 --replication-factor=1 --config cleanup.policy=compact,delete`,
      0,
      /^Created topic orders\.\n$/,
    ],
    [`${create} --if-not-exists`, 0, /^$/],
    [create, 1, /already exists/],
    [`${root}/opt/kafka/bin/kafka-topics.sh ${server} --list | grep -x orders`, 0, /^orders\n$/],
    [`kafka-topics.sh -list --topic 'ord,other.*' --bootstrap=localhost:${port}`, 0, /^\n$/],
    [`${root}/opt/bitnami/kafka/bin/kafka-topics.sh ${server} --describe --topic orders`, 0, described],
    [`${root}/bin/kafka-topics ${server} --describe --topic missing`, 1, /Topic 'missing' does not exist/],
    [`./opt/kafka/bin/kafka-broker-api-versions.sh ${server}`, 0, versions],
    [`${root}/usr/bin/kafka-cluster cluster-id ${server}`, 0, /^Cluster ID: [\w-]{22}\n$/],
    [`kafka-metadata-quorum ${server} describe --status | grep LeaderId`, 0, /^LeaderId: {15}1\n$/],
    [`kafka-topics ${server} --delete --topic orders`, 1, /--delete is not supported\. .*`ottla topics --help`/],
    [`kafka-console-producer.sh ${server} --topic orders`, 1, /`ottla produce --help`/],
  ]
  return rows.map(([command, status, output]) => ({ command, status, output }))
}

/** Variables whose names a POSIX shell need not pass on. */
export const UNUSUAL_VARIABLES = {
  'KAFKA_LISTENER_NAME_M-TLS_SSL_CLIENT_AUTH': 'required',
  'KAFKA_LISTENER_NAME_OUT_SCRAM-SHA-512_SASL_JAAS_CONFIG': 'a.B required user="$x y";',
  'KAFKA_num.partitions': '3',
} as const

/**
 * A setup as published Compose files have it, as a script for `bash -e`. An entry point formats and starts a node whose
 * clients all need SCRAM, and an init container adds users and ACLs. The whole setup runs twice on the same data.
 */
export function securedSetup(folder: string, port: number, controllerPort: number): { script: string; output: RegExp } {
  const login = 'org.apache.kafka.common.security.scram.ScramLoginModule required'
  const as = (user: string) => `--bootstrap-server localhost:${port} --command-config ${user}.properties`
  const script = `
    cd ${folder}
    echo '
      process.roles=broker,controller
      node.id=1
      controller.quorum.voters=1@localhost:${controllerPort}
      controller.listener.names=CONTROLLER
      listeners=SASL_PLAINTEXT://localhost:${port},CONTROLLER://localhost:${controllerPort}
      listener.security.protocol.map=SASL_PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT
      inter.broker.listener.name=SASL_PLAINTEXT
      sasl.enabled.mechanisms=SCRAM-SHA-512
      sasl.mechanism.inter.broker.protocol=SCRAM-SHA-512
      authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
      super.users=User:admin;User:ANONYMOUS
      log.dirs=${folder}/data' > server.properties
    echo 'KafkaServer { ${login} username="admin" password="admin-secret"; };' > jaas.conf
    for user in admin app; do
      echo "security.protocol=SASL_PLAINTEXT
        sasl.mechanism=SCRAM-SHA-512
        sasl.jaas.config=${login} username=\\"$user\\" password=\\"$user-secret\\";" > $user.properties
    done

    for run in 1 2; do
      kafka-storage.sh format -t 4L6g3nShT-eMCtK--X86sw -c server.properties --ignore-formatted \\
        --add-scram 'SCRAM-SHA-512=[name="admin",password="admin-secret"]' >&2
      KAFKA_OPTS=-Djava.security.auth.login.config=jaas.conf \\
        kafka-server-start.sh server.properties --override http.listener= >&2 &
      trap "kill $!" EXIT
      kafka-configs.sh ${as('admin')} --alter --entity-type users --entity-name app \\
        --add-config 'SCRAM-SHA-256=[iterations=8192,password=app-secret],SCRAM-SHA-512=[password=app-secret]'
      kafka-acls.sh ${as('admin')} --add --allow-principal User:app --producer --topic orders >&2
      kafka-topics.sh ${as('app')} --create --if-not-exists --topic orders
      kafka-topics.sh ${as('app')} --create --topic other 2>&1 || true
      trap - EXIT; kill $!; wait $!
    done`
  const [updated, denied] = ['Completed updating config for user app.\n', '.*TOPIC_AUTHORIZATION_FAILED.*\n']
  return { script, output: new RegExp(`^${updated}Created topic orders.\n${denied}${updated}${denied}$`) }
}
