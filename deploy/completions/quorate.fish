# Print an optspec for argparse to handle cmd's options that are independent of any subcommand.
function __fish_quorate_global_optspecs
    string join \n name= data-dir= wal-dir= snapshot-count= heartbeat-interval= election-timeout= listen-peer-urls= listen-client-urls= listen-client-http-urls= memory-mlock quota-backend-bytes= backend-batch-interval= backend-batch-limit= max-txn-ops= max-request-bytes= max-concurrent-streams= grpc-keepalive-min-time= grpc-keepalive-interval= grpc-keepalive-timeout= socket-reuse-port enable-grpc-gateway feature-gates= initial-advertise-peer-urls= initial-cluster= initial-cluster-state= initial-cluster-token= advertise-client-urls= discovery= discovery-token= discovery-endpoints= discovery-dial-timeout= discovery-request-timeout= discovery-insecure-skip-tls-verify discovery-cert= discovery-key= discovery-cacert= discovery-user= discovery-password= discovery-fallback= discovery-proxy= discovery-srv= discovery-srv-name= strict-reconfig-check pre-vote auto-compaction-retention= auto-compaction-mode= admin-socket= agent-dead-after= agent-exit-on-refuse agent-pause agent-time-scale= audit-log= audit-log-prefixes= audit-log-reads audit-log-rotation-config-json= audit-log-users= backup-cert-cn= backup-flags= backup-to= bootstrap-policy= client-cert-optional shed-clients cluster-size= join-password-file= join-seeds= join-seeds-file= join-without-proof kubernetes-service-account-dir= kubernetes-statefulset= lease-checkpoint-interval= leader-priority= max-voters= other-peers-client-urls= quorum-loss-after= quorum-loss-policy= quota-compaction= replica restore-from= restore-from-optional restore-file= initial-backup= initial-backup-flags= restore-line= restore-identity-file= restore-instance-credentials self-healing value-cache-bytes= witness= zone= metrics= listen-metrics-urls= log-outputs= log-level= log-format= enable-log-rotation log-rotation-config-json= warning-unary-request-duration= corrupt-check-time= compact-hash-check-time= compaction-batch-limit= compaction-sleep-interval= watch-progress-notify-interval= warning-apply-duration= max-learners= downgrade-check-time= snapshot-catchup-entries= cert-file= key-file= client-cert-auth client-crl-file= client-cert-allowed-hostname= trusted-ca-file= auto-tls peer-cert-file= peer-key-file= peer-client-cert-auth peer-client-cert-file= peer-client-key-file= peer-trusted-ca-file= peer-cert-allowed-cn= peer-cert-allowed-hostname= peer-auto-tls peer-crl-file= peer-skip-client-san-verification self-signed-cert-validity= cipher-suites= tls-min-version= tls-max-version= cors= host-whitelist= auth-token= bcrypt-cost= auth-token-ttl= force-new-cluster config-file= version h/help
end

function __fish_quorate_needs_command
    # Figure out if the current invocation already has a command.
    set -l cmd (commandline -opc)
    set -e cmd[1]
    argparse -s (__fish_quorate_global_optspecs) -- $cmd 2>/dev/null
    or return
    if set -q argv[1]
        # Also print the command, so this can be used to figure out what it is.
        echo $argv[1]
        return 1
    end
    return 0
end

function __fish_quorate_using_subcommand
    set -l cmd (__fish_quorate_needs_command)
    test -z "$cmd"
    and return 1
    contains -- $cmd[1] $argv
end

complete -c quorate -n "__fish_quorate_needs_command" -l name -d 'Name of this member, as listed in --initial-cluster.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l data-dir -d 'Path of the data directory.' -r -f -a "(__fish_complete_directories)"
complete -c quorate -n "__fish_quorate_needs_command" -l wal-dir -d 'Directory for the raft log (WAL), to put it on a separate disk. Set it before the first start. Inside the member subdirectory of --data-dir, only the default, member/wal, is allowed.' -r -f -a "(__fish_complete_directories)"
complete -c quorate -n "__fish_quorate_needs_command" -l snapshot-count -d 'Number of applied entries after which the raft log may be truncated. 2 MiB of entries also triggers truncation.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l heartbeat-interval -d 'Interval between the leader\'s heartbeats.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l election-timeout -d 'Time without a heartbeat before members start an election. At least five heartbeat intervals.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l listen-peer-urls -d 'URLs to listen on for peer traffic: http, https, unix or unixs. An address listed with both http and https accepts both.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l listen-client-urls -d 'URLs to listen on for client gRPC and HTTP traffic: http, https, unix or unixs. An address listed with both http and https accepts both.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l listen-client-http-urls -d 'URLs to listen on for client HTTP traffic only. If set, --listen-client-urls serves only gRPC.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l quota-backend-bytes -d 'Database bytes in use above which writes are rejected (NOSPACE). 0 means 2 GiB; a negative value disables the quota.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l backend-batch-interval -d 'Maximum time before pending rows are committed to the database; 0 means 100ms.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l backend-batch-limit -d 'Number of pending rows that triggers a database commit; 0 means 10000.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l max-txn-ops -d 'Maximum operations in a transaction, including nested ones.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l max-request-bytes -d 'Maximum size of a client request in bytes, at most 16711680.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l max-concurrent-streams -d 'Maximum concurrent requests and streams per client connection.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l grpc-keepalive-min-time -d 'Minimum interval between client pings without TLS. A client that pings more often is disconnected.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l grpc-keepalive-interval -d 'Idle time before the member pings a client; 0 disables pings.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l grpc-keepalive-timeout -d 'Timeout for a client\'s response to a ping; 0 means no timeout.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l feature-gates -d 'Feature gates to enable or disable, as Name=true,Other=false.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l initial-advertise-peer-urls -d 'Peer URLs to advertise to the other members.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l initial-cluster -d 'Initial members for bootstrap, as name=url,name=url. Used only when the data directory is empty.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l initial-cluster-state -d 'Whether a member with an empty data directory bootstraps a new cluster or joins an existing one.' -r -f -a "new\t''
existing\t''"
complete -c quorate -n "__fish_quorate_needs_command" -l initial-cluster-token -d 'Bootstrap token that distinguishes clusters created with the same peer URLs.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l advertise-client-urls -d 'Client URLs to advertise. Required with --listen-client-urls.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l discovery -d 'Discovery URL, including the token, through which the initial members find each other.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l discovery-token -d 'Token that identifies this cluster at the discovery service.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l discovery-endpoints -d 'Client URLs of the cluster that acts as the discovery service.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l discovery-dial-timeout -d 'Timeout for connecting to the discovery service.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l discovery-request-timeout -d 'Timeout for each request to the discovery service.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l discovery-cert -d 'TLS client certificate for the discovery service.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l discovery-key -d 'Private key for --discovery-cert.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l discovery-cacert -d 'CA certificates for verifying the discovery service.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l discovery-user -d 'User name, or user:password, for the discovery service.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l discovery-password -d 'Password for the discovery service.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l discovery-fallback -d 'What to do if the cluster at the --discovery URL is already full.' -r -f -a "exit\t''
proxy\t''"
complete -c quorate -n "__fish_quorate_needs_command" -l discovery-proxy -d 'HTTP proxy for requests to the discovery service.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l discovery-srv -d 'DNS domain whose SRV records list the initial members.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l discovery-srv-name -d 'Suffix of the SRV service name to query.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l auto-compaction-retention -d 'History to keep: hours, a duration or a number of revisions. 0 disables auto compaction.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l auto-compaction-mode -d 'Whether --auto-compaction-retention is a duration or a number of revisions.' -r -f -a "periodic\t''
revision\t''"
complete -c quorate -n "__fish_quorate_needs_command" -l admin-socket -d 'Path of the Unix socket for quorate admin. Only root and the member\'s user can connect. Empty disables the socket.' -r -F
complete -c quorate -n "__fish_quorate_needs_command" -l agent-dead-after -d 'How long a member must be unreachable before a joining member may replace it; at least 1m.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l agent-time-scale -d 'Multiplier for the membership controller\'s timers, for tests.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l audit-log -d 'Write an audit log of writes, administrative changes and refused requests to stderr, stdout, systemd/journal or a file path. Empty disables the audit log.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l audit-log-prefixes -d 'Audit reads and writes only for keys with one of these prefixes. Empty means all keys.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l audit-log-rotation-config-json -d 'Rotation of the audit log file, in the format of --log-rotation-config-json. Unless this flag is given, the files also take at most a sixteenth of their disk, and old ones are deleted when it fills.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l audit-log-users -d 'Audit reads and writes only for these users. Empty means all callers.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l backup-cert-cn -d 'Common name of the client certificates that may take backups without being a user. They can read all keys and users, and change nothing.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l backup-flags -d 'Further flags of quoratectl backup run for --backup-to, each as --name=value, separated by spaces.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l backup-to -d 'Backup store, for containers: the member runs quoratectl backup run while it serves, with no password or certificate. Needs --admin-socket, and a directory outside --data-dir or a bucket.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l bootstrap-policy -d 'Which members must confirm that they have no data before a new cluster is bootstrapped: every initial member, or, as in etcd, only those that respond. With majority, losing most disks at once creates a second, empty cluster. With a witness, quorate boot needs the witness and a quorum; force replaces the cluster recorded in the witness, once.' -r -f -a "unanimous\t''
majority\t''
witness\t''
force\t''
never\t''"
complete -c quorate -n "__fish_quorate_needs_command" -l cluster-size -d 'Desired number of voters; 0 uses the size of the StatefulSet or discovery token, if any.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l join-password-file -d 'File with root\'s password, or with a secret that all members share, for joining a cluster whose clients need credentials. Reread at every use. It sets no password and does not enable authentication.' -r -F
complete -c quorate -n "__fish_quorate_needs_command" -l join-seeds -d 'Peer URLs to send join requests to. With --initial-cluster-state existing, a member with an empty data directory joins automatically. Implies --self-healing.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l join-seeds-file -d 'File with additional join seeds, one per line. Reread before every attempt.' -r -F
complete -c quorate -n "__fish_quorate_needs_command" -l kubernetes-service-account-dir -d 'Directory with the pod\'s service account token, CA certificate and namespace.' -r -f -a "(__fish_complete_directories)"
complete -c quorate -n "__fish_quorate_needs_command" -l kubernetes-statefulset -d 'StatefulSet of this pod. quorate boot takes the member names and the cluster size from it.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l lease-checkpoint-interval -d 'Maximum delay that leader elections and restarts may add to a lease\'s expiry; at least 1s.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l leader-priority -d 'A leader hands over to a healthy voter with a higher priority. 0 makes a tiebreaker, which publishes no client URLs and slows no writes.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l max-voters -d 'Members that join beyond this number of voters become read replicas, and one of them takes the place of a removed voter. Set it on all members. 0 means no limit.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l other-peers-client-urls -d 'Client URLs of other members, which quorate boot uses to find the cluster.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l quorum-loss-after -d 'How long a majority of members must have been without their data before --quorum-loss-policy auto recovers the cluster.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l quorum-loss-policy -d 'What quorate boot does on quorum loss caused by lost disks: wait for quorate recover (manual), or recover from the best surviving copy (auto), which may lose writes.' -r -f -a "manual\t''
auto\t''"
complete -c quorate -n "__fish_quorate_needs_command" -l quota-compaction -d 'Compact the oldest history when 75% of the quota is in use, even within --auto-compaction-retention. auto means on in self-healing mode or with join seeds, unless the retention is set to 0.' -r -f -a "auto\t''
on\t''
off\t''"
complete -c quorate -n "__fish_quorate_needs_command" -l restore-from -d 'Backup store of this cluster. If it contains a backup, quorate boot does not bootstrap an empty cluster, and --quorum-loss-policy auto restores the newest backup.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l restore-file -d 'Path outside the data directory. If a snapshot is there at the start, quorate boot restores it into an empty data directory as a new cluster, and deletes it.' -r -F
complete -c quorate -n "__fish_quorate_needs_command" -l initial-backup -d 'Backup store from which quorate boot restores a new cluster instead of bootstrapping an empty one. Needs --witness.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l initial-backup-flags -d 'Comma-separated flags of quoratectl backup restore that select the backup in --initial-backup, such as --line=2. By default the newest is restored.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l restore-line -d 'Timeline of --restore-from to restore when quorate boot reports that the choice is doubtful; 0 chooses automatically.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l restore-identity-file -d 'File with the age private key for the encrypted backups in --restore-from and --initial-backup.' -r -F
complete -c quorate -n "__fish_quorate_needs_command" -l value-cache-bytes -d 'Memory for caching the values of live keys; other values are read from disk. 0 means a quarter of the memory available to this process.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l witness -d 'Where quorate boot records that the cluster exists: file:PATH, kubernetes:CONFIGMAP or a discovery URL. The witness does not vote. Implied by --discovery.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l zone -d 'Name of the room or availability zone of this member. Status shows it, and warns if the quorum depends on one zone.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l metrics -d 'Whether /metrics includes histograms per gRPC method.' -r -f -a "basic\t''
extensive\t''"
complete -c quorate -n "__fish_quorate_needs_command" -l listen-metrics-urls -d 'Additional URLs that serve only /metrics, the health endpoints and the status page.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l log-outputs -d 'Log destinations: stderr, stdout, systemd/journal or file paths; default means stderr.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l log-level -d 'Minimum level of messages to log.' -r -f -a "debug\t''
info\t''
warn\t''
error\t''
dpanic\t''
panic\t''
fatal\t''"
complete -c quorate -n "__fish_quorate_needs_command" -l log-format -d 'Log format: one JSON object per line, or human-readable text.' -r -f -a "json\t''
console\t''"
complete -c quorate -n "__fish_quorate_needs_command" -l log-rotation-config-json -d 'Log rotation settings as JSON: maxsize (megabytes per file), maxage (days to keep old files), maxbackups (old files to keep) and compress; 0 means no limit.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l warning-unary-request-duration -d 'Log unary requests that take longer than this, with their caller, keys and wait times; 0 disables the warning.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l corrupt-check-time -d 'Interval between corruption checks across members; 0 disables them.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l compact-hash-check-time -d 'Interval at which the leader compares the members\' compaction hashes.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l compaction-batch-limit -d 'Maximum revisions deleted in one compaction batch.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l compaction-sleep-interval -d 'Pause between compaction batches.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l watch-progress-notify-interval -d 'Interval between progress notifications for idle watches that request them.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l warning-apply-duration -d 'Log a warning if applying a batch of entries takes longer than this; 0 disables the warning.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l max-learners -d 'Maximum number of learners in the cluster.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l downgrade-check-time -d 'Interval at which the leader checks whether a downgrade is complete.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l snapshot-catchup-entries -d 'Raft log entries to keep after they are in the database, so that a slow or unreachable member can catch up. A database above 1 GiB keeps more, up to a quarter of its size.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l cert-file -d 'TLS server certificate for client connections.' -r -F
complete -c quorate -n "__fish_quorate_needs_command" -l key-file -d 'Private key for --cert-file.' -r -F
complete -c quorate -n "__fish_quorate_needs_command" -l client-crl-file -d 'Certificate revocation list (CRL) for client certificates.' -r -F
complete -c quorate -n "__fish_quorate_needs_command" -l client-cert-allowed-hostname -d 'Allowed host names: a client certificate must have one of them as a SAN.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l trusted-ca-file -d 'CA certificates for verifying client certificates.' -r -F
complete -c quorate -n "__fish_quorate_needs_command" -l peer-cert-file -d 'TLS certificate for peer connections.' -r -F
complete -c quorate -n "__fish_quorate_needs_command" -l peer-key-file -d 'Private key for --peer-cert-file.' -r -F
complete -c quorate -n "__fish_quorate_needs_command" -l peer-client-cert-file -d 'TLS client certificate for outgoing peer connections.' -r -F
complete -c quorate -n "__fish_quorate_needs_command" -l peer-client-key-file -d 'Private key for --peer-client-cert-file.' -r -F
complete -c quorate -n "__fish_quorate_needs_command" -l peer-trusted-ca-file -d 'CA certificates for verifying peer certificates.' -r -F
complete -c quorate -n "__fish_quorate_needs_command" -l peer-cert-allowed-cn -d 'Allowed common names (CN): a peer certificate must have one of them.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l peer-cert-allowed-hostname -d 'Allowed host names: a peer certificate must have one of them as a SAN.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l peer-crl-file -d 'Certificate revocation list (CRL) for peer certificates.' -r -F
complete -c quorate -n "__fish_quorate_needs_command" -l self-signed-cert-validity -d 'Validity of generated self-signed certificates, in years.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l cipher-suites -d 'Allowed TLS cipher suites; empty means the defaults.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l tls-min-version -d 'Minimum TLS version.' -r -f -a "TLS1.2\t''
TLS1.3\t''"
complete -c quorate -n "__fish_quorate_needs_command" -l tls-max-version -d 'Maximum TLS version; empty means the newest supported.' -r -f -a "TLS1.2\t''
TLS1.3\t''"
complete -c quorate -n "__fish_quorate_needs_command" -l cors -d 'Origins allowed to call the HTTP API (CORS); * allows all. By default all are allowed with authentication, and none without.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l host-whitelist -d 'Host names allowed in HTTP requests; * allows all.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l auth-token -d 'Type of auth token: simple, or jwt,sign-method=<method>,priv-key=<file>,pub-key=<file>,ttl=<duration>.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l bcrypt-cost -d 'The bcrypt cost factor for hashing passwords.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l auth-token-ttl -d 'Seconds after which an unused simple token expires; 0 means 300.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l config-file -d 'YAML or JSON configuration file' -r -F
complete -c quorate -n "__fish_quorate_needs_command" -l memory-mlock -d 'Lock the process\'s memory so that it is never swapped out.'
complete -c quorate -n "__fish_quorate_needs_command" -l socket-reuse-port -d 'Let several processes listen on the same port (SO_REUSEPORT).'
complete -c quorate -n "__fish_quorate_needs_command" -l enable-grpc-gateway -d 'Serve the gRPC gateway (the JSON API) under /v3/.'
complete -c quorate -n "__fish_quorate_needs_command" -l discovery-insecure-skip-tls-verify -d 'Do not verify the discovery service\'s TLS certificate.'
complete -c quorate -n "__fish_quorate_needs_command" -l strict-reconfig-check -d 'Reject membership changes that would cause quorum loss.'
complete -c quorate -n "__fish_quorate_needs_command" -l pre-vote -d 'Use raft pre-vote: start an election only if it can be won.'
complete -c quorate -n "__fish_quorate_needs_command" -l agent-exit-on-refuse -d 'Exit when quorate boot refuses to start. If false, the process keeps running and reports not ready.'
complete -c quorate -n "__fish_quorate_needs_command" -l agent-pause -d 'Disable automatic membership changes and automatic recovery on this member.'
complete -c quorate -n "__fish_quorate_needs_command" -l audit-log-reads -d 'Also audit reads, new watches and logins.'
complete -c quorate -n "__fish_quorate_needs_command" -l client-cert-optional -d 'Also accept clients without a certificate despite --client-cert-auth or --trusted-ca-file. A certificate that is presented is still verified.'
complete -c quorate -n "__fish_quorate_needs_command" -l shed-clients -d 'While this member is sick and another one serves, steer the clients that have other endpoints to those.'
complete -c quorate -n "__fish_quorate_needs_command" -l join-without-proof -d 'Accept join requests without a password, a peer certificate or member add, even if clients need credentials. Anyone who reaches the peer port can then read every key.'
complete -c quorate -n "__fish_quorate_needs_command" -l replica -d 'Run as a read replica: a learner that stays one and serves all requests. A voter with this flag gives up its vote once the other voters number --cluster-size.'
complete -c quorate -n "__fish_quorate_needs_command" -l restore-from-optional -d 'Ignore --restore-from if it is an absolute path that does not exist. Without this flag an empty member waits for that directory.'
complete -c quorate -n "__fish_quorate_needs_command" -l restore-instance-credentials -d 'Read --restore-from and --initial-backup with the credentials of this cloud instance, if the environment has none.'
complete -c quorate -n "__fish_quorate_needs_command" -l self-healing -d 'Run in self-healing mode, like quorate boot: rejoin the cluster without an operator after the data directory was lost or corrupted.'
complete -c quorate -n "__fish_quorate_needs_command" -l enable-log-rotation -d 'Rotate the log file when it reaches its maximum size. --log-outputs may name only one file.'
complete -c quorate -n "__fish_quorate_needs_command" -l client-cert-auth -d 'Require a TLS client certificate from clients (mTLS).'
complete -c quorate -n "__fish_quorate_needs_command" -l auto-tls -d 'Generate a self-signed certificate for client connections at startup.'
complete -c quorate -n "__fish_quorate_needs_command" -l peer-client-cert-auth -d 'Require a TLS client certificate from peers (mTLS).'
complete -c quorate -n "__fish_quorate_needs_command" -l peer-auto-tls -d 'Generate a self-signed certificate for peer connections at startup.'
complete -c quorate -n "__fish_quorate_needs_command" -l peer-skip-client-san-verification -d 'Do not check the SANs of a peer\'s client certificate against the peer\'s address.'
complete -c quorate -n "__fish_quorate_needs_command" -l force-new-cluster -d 'Start as a single-member cluster with the existing data. Use once, when the other members are permanently lost. quorate recover is safer.'
complete -c quorate -n "__fish_quorate_needs_command" -l version -d 'Print the version and exit'
complete -c quorate -n "__fish_quorate_needs_command" -s h -l help -d 'Print help'
complete -c quorate -n "__fish_quorate_needs_command" -f -a "boot" -d 'Run a member in self-healing mode'
complete -c quorate -n "__fish_quorate_needs_command" -f -a "check" -d 'Validate the configuration without starting a member'
complete -c quorate -n "__fish_quorate_needs_command" -f -a "admin" -d 'Inspect and operate a running member through its local admin socket.'
complete -c quorate -n "__fish_quorate_needs_command" -f -a "recover" -d 'Recovers from permanent quorum loss: turns a stopped member into a new single-member cluster.'
complete -c quorate -n "__fish_quorate_needs_command" -f -a "discovery" -d 'Run a discovery service for bootstrapping other clusters'
complete -c quorate -n "__fish_quorate_needs_command" -f -a "archive" -d 'Archive the data of a stopped member that has left its cluster, so that it can join again.'
complete -c quorate -n "__fish_quorate_needs_command" -f -a "snapshot" -d 'Restore a data directory from a snapshot file, or inspect a snapshot file.'
complete -c quorate -n "__fish_quorate_needs_command" -f -a "gateway" -d 'Forwards TCP connections to the members of a cluster.'
complete -c quorate -n "__fish_quorate_needs_command" -f -a "grpc-proxy" -d 'Forwards gRPC requests to the members of a cluster, and coalesces identical watches and reads.'
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l name -d 'Name of this member, as listed in --initial-cluster.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l data-dir -d 'Path of the data directory.' -r -f -a "(__fish_complete_directories)"
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l wal-dir -d 'Directory for the raft log (WAL), to put it on a separate disk. Set it before the first start. Inside the member subdirectory of --data-dir, only the default, member/wal, is allowed.' -r -f -a "(__fish_complete_directories)"
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l snapshot-count -d 'Number of applied entries after which the raft log may be truncated. 2 MiB of entries also triggers truncation.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l heartbeat-interval -d 'Interval between the leader\'s heartbeats.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l election-timeout -d 'Time without a heartbeat before members start an election. At least five heartbeat intervals.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l listen-peer-urls -d 'URLs to listen on for peer traffic: http, https, unix or unixs. An address listed with both http and https accepts both.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l listen-client-urls -d 'URLs to listen on for client gRPC and HTTP traffic: http, https, unix or unixs. An address listed with both http and https accepts both.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l listen-client-http-urls -d 'URLs to listen on for client HTTP traffic only. If set, --listen-client-urls serves only gRPC.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l quota-backend-bytes -d 'Database bytes in use above which writes are rejected (NOSPACE). 0 means 2 GiB; a negative value disables the quota.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l backend-batch-interval -d 'Maximum time before pending rows are committed to the database; 0 means 100ms.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l backend-batch-limit -d 'Number of pending rows that triggers a database commit; 0 means 10000.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l max-txn-ops -d 'Maximum operations in a transaction, including nested ones.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l max-request-bytes -d 'Maximum size of a client request in bytes, at most 16711680.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l max-concurrent-streams -d 'Maximum concurrent requests and streams per client connection.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l grpc-keepalive-min-time -d 'Minimum interval between client pings without TLS. A client that pings more often is disconnected.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l grpc-keepalive-interval -d 'Idle time before the member pings a client; 0 disables pings.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l grpc-keepalive-timeout -d 'Timeout for a client\'s response to a ping; 0 means no timeout.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l feature-gates -d 'Feature gates to enable or disable, as Name=true,Other=false.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l initial-advertise-peer-urls -d 'Peer URLs to advertise to the other members.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l initial-cluster -d 'Initial members for bootstrap, as name=url,name=url. Used only when the data directory is empty.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l initial-cluster-state -d 'Whether a member with an empty data directory bootstraps a new cluster or joins an existing one.' -r -f -a "new\t''
existing\t''"
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l initial-cluster-token -d 'Bootstrap token that distinguishes clusters created with the same peer URLs.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l advertise-client-urls -d 'Client URLs to advertise. Required with --listen-client-urls.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l discovery -d 'Discovery URL, including the token, through which the initial members find each other.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l discovery-token -d 'Token that identifies this cluster at the discovery service.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l discovery-endpoints -d 'Client URLs of the cluster that acts as the discovery service.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l discovery-dial-timeout -d 'Timeout for connecting to the discovery service.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l discovery-request-timeout -d 'Timeout for each request to the discovery service.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l discovery-cert -d 'TLS client certificate for the discovery service.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l discovery-key -d 'Private key for --discovery-cert.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l discovery-cacert -d 'CA certificates for verifying the discovery service.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l discovery-user -d 'User name, or user:password, for the discovery service.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l discovery-password -d 'Password for the discovery service.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l discovery-fallback -d 'What to do if the cluster at the --discovery URL is already full.' -r -f -a "exit\t''
proxy\t''"
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l discovery-proxy -d 'HTTP proxy for requests to the discovery service.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l discovery-srv -d 'DNS domain whose SRV records list the initial members.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l discovery-srv-name -d 'Suffix of the SRV service name to query.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l auto-compaction-retention -d 'History to keep: hours, a duration or a number of revisions. 0 disables auto compaction.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l auto-compaction-mode -d 'Whether --auto-compaction-retention is a duration or a number of revisions.' -r -f -a "periodic\t''
revision\t''"
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l admin-socket -d 'Path of the Unix socket for quorate admin. Only root and the member\'s user can connect. Empty disables the socket.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l agent-dead-after -d 'How long a member must be unreachable before a joining member may replace it; at least 1m.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l agent-time-scale -d 'Multiplier for the membership controller\'s timers, for tests.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l audit-log -d 'Write an audit log of writes, administrative changes and refused requests to stderr, stdout, systemd/journal or a file path. Empty disables the audit log.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l audit-log-prefixes -d 'Audit reads and writes only for keys with one of these prefixes. Empty means all keys.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l audit-log-rotation-config-json -d 'Rotation of the audit log file, in the format of --log-rotation-config-json. Unless this flag is given, the files also take at most a sixteenth of their disk, and old ones are deleted when it fills.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l audit-log-users -d 'Audit reads and writes only for these users. Empty means all callers.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l backup-cert-cn -d 'Common name of the client certificates that may take backups without being a user. They can read all keys and users, and change nothing.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l backup-flags -d 'Further flags of quoratectl backup run for --backup-to, each as --name=value, separated by spaces.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l backup-to -d 'Backup store, for containers: the member runs quoratectl backup run while it serves, with no password or certificate. Needs --admin-socket, and a directory outside --data-dir or a bucket.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l bootstrap-policy -d 'Which members must confirm that they have no data before a new cluster is bootstrapped: every initial member, or, as in etcd, only those that respond. With majority, losing most disks at once creates a second, empty cluster. With a witness, quorate boot needs the witness and a quorum; force replaces the cluster recorded in the witness, once.' -r -f -a "unanimous\t''
majority\t''
witness\t''
force\t''
never\t''"
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l cluster-size -d 'Desired number of voters; 0 uses the size of the StatefulSet or discovery token, if any.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l join-password-file -d 'File with root\'s password, or with a secret that all members share, for joining a cluster whose clients need credentials. Reread at every use. It sets no password and does not enable authentication.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l join-seeds -d 'Peer URLs to send join requests to. With --initial-cluster-state existing, a member with an empty data directory joins automatically. Implies --self-healing.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l join-seeds-file -d 'File with additional join seeds, one per line. Reread before every attempt.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l kubernetes-service-account-dir -d 'Directory with the pod\'s service account token, CA certificate and namespace.' -r -f -a "(__fish_complete_directories)"
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l kubernetes-statefulset -d 'StatefulSet of this pod. quorate boot takes the member names and the cluster size from it.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l lease-checkpoint-interval -d 'Maximum delay that leader elections and restarts may add to a lease\'s expiry; at least 1s.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l leader-priority -d 'A leader hands over to a healthy voter with a higher priority. 0 makes a tiebreaker, which publishes no client URLs and slows no writes.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l max-voters -d 'Members that join beyond this number of voters become read replicas, and one of them takes the place of a removed voter. Set it on all members. 0 means no limit.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l other-peers-client-urls -d 'Client URLs of other members, which quorate boot uses to find the cluster.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l quorum-loss-after -d 'How long a majority of members must have been without their data before --quorum-loss-policy auto recovers the cluster.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l quorum-loss-policy -d 'What quorate boot does on quorum loss caused by lost disks: wait for quorate recover (manual), or recover from the best surviving copy (auto), which may lose writes.' -r -f -a "manual\t''
auto\t''"
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l quota-compaction -d 'Compact the oldest history when 75% of the quota is in use, even within --auto-compaction-retention. auto means on in self-healing mode or with join seeds, unless the retention is set to 0.' -r -f -a "auto\t''
on\t''
off\t''"
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l restore-from -d 'Backup store of this cluster. If it contains a backup, quorate boot does not bootstrap an empty cluster, and --quorum-loss-policy auto restores the newest backup.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l restore-file -d 'Path outside the data directory. If a snapshot is there at the start, quorate boot restores it into an empty data directory as a new cluster, and deletes it.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l initial-backup -d 'Backup store from which quorate boot restores a new cluster instead of bootstrapping an empty one. Needs --witness.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l initial-backup-flags -d 'Comma-separated flags of quoratectl backup restore that select the backup in --initial-backup, such as --line=2. By default the newest is restored.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l restore-line -d 'Timeline of --restore-from to restore when quorate boot reports that the choice is doubtful; 0 chooses automatically.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l restore-identity-file -d 'File with the age private key for the encrypted backups in --restore-from and --initial-backup.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l value-cache-bytes -d 'Memory for caching the values of live keys; other values are read from disk. 0 means a quarter of the memory available to this process.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l witness -d 'Where quorate boot records that the cluster exists: file:PATH, kubernetes:CONFIGMAP or a discovery URL. The witness does not vote. Implied by --discovery.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l zone -d 'Name of the room or availability zone of this member. Status shows it, and warns if the quorum depends on one zone.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l metrics -d 'Whether /metrics includes histograms per gRPC method.' -r -f -a "basic\t''
extensive\t''"
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l listen-metrics-urls -d 'Additional URLs that serve only /metrics, the health endpoints and the status page.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l log-outputs -d 'Log destinations: stderr, stdout, systemd/journal or file paths; default means stderr.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l log-level -d 'Minimum level of messages to log.' -r -f -a "debug\t''
info\t''
warn\t''
error\t''
dpanic\t''
panic\t''
fatal\t''"
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l log-format -d 'Log format: one JSON object per line, or human-readable text.' -r -f -a "json\t''
console\t''"
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l log-rotation-config-json -d 'Log rotation settings as JSON: maxsize (megabytes per file), maxage (days to keep old files), maxbackups (old files to keep) and compress; 0 means no limit.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l warning-unary-request-duration -d 'Log unary requests that take longer than this, with their caller, keys and wait times; 0 disables the warning.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l corrupt-check-time -d 'Interval between corruption checks across members; 0 disables them.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l compact-hash-check-time -d 'Interval at which the leader compares the members\' compaction hashes.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l compaction-batch-limit -d 'Maximum revisions deleted in one compaction batch.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l compaction-sleep-interval -d 'Pause between compaction batches.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l watch-progress-notify-interval -d 'Interval between progress notifications for idle watches that request them.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l warning-apply-duration -d 'Log a warning if applying a batch of entries takes longer than this; 0 disables the warning.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l max-learners -d 'Maximum number of learners in the cluster.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l downgrade-check-time -d 'Interval at which the leader checks whether a downgrade is complete.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l snapshot-catchup-entries -d 'Raft log entries to keep after they are in the database, so that a slow or unreachable member can catch up. A database above 1 GiB keeps more, up to a quarter of its size.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l cert-file -d 'TLS server certificate for client connections.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l key-file -d 'Private key for --cert-file.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l client-crl-file -d 'Certificate revocation list (CRL) for client certificates.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l client-cert-allowed-hostname -d 'Allowed host names: a client certificate must have one of them as a SAN.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l trusted-ca-file -d 'CA certificates for verifying client certificates.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l peer-cert-file -d 'TLS certificate for peer connections.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l peer-key-file -d 'Private key for --peer-cert-file.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l peer-client-cert-file -d 'TLS client certificate for outgoing peer connections.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l peer-client-key-file -d 'Private key for --peer-client-cert-file.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l peer-trusted-ca-file -d 'CA certificates for verifying peer certificates.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l peer-cert-allowed-cn -d 'Allowed common names (CN): a peer certificate must have one of them.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l peer-cert-allowed-hostname -d 'Allowed host names: a peer certificate must have one of them as a SAN.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l peer-crl-file -d 'Certificate revocation list (CRL) for peer certificates.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l self-signed-cert-validity -d 'Validity of generated self-signed certificates, in years.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l cipher-suites -d 'Allowed TLS cipher suites; empty means the defaults.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l tls-min-version -d 'Minimum TLS version.' -r -f -a "TLS1.2\t''
TLS1.3\t''"
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l tls-max-version -d 'Maximum TLS version; empty means the newest supported.' -r -f -a "TLS1.2\t''
TLS1.3\t''"
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l cors -d 'Origins allowed to call the HTTP API (CORS); * allows all. By default all are allowed with authentication, and none without.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l host-whitelist -d 'Host names allowed in HTTP requests; * allows all.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l auth-token -d 'Type of auth token: simple, or jwt,sign-method=<method>,priv-key=<file>,pub-key=<file>,ttl=<duration>.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l bcrypt-cost -d 'The bcrypt cost factor for hashing passwords.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l auth-token-ttl -d 'Seconds after which an unused simple token expires; 0 means 300.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l config-file -d 'YAML or JSON configuration file' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l memory-mlock -d 'Lock the process\'s memory so that it is never swapped out.'
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l socket-reuse-port -d 'Let several processes listen on the same port (SO_REUSEPORT).'
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l enable-grpc-gateway -d 'Serve the gRPC gateway (the JSON API) under /v3/.'
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l discovery-insecure-skip-tls-verify -d 'Do not verify the discovery service\'s TLS certificate.'
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l strict-reconfig-check -d 'Reject membership changes that would cause quorum loss.'
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l pre-vote -d 'Use raft pre-vote: start an election only if it can be won.'
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l agent-exit-on-refuse -d 'Exit when quorate boot refuses to start. If false, the process keeps running and reports not ready.'
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l agent-pause -d 'Disable automatic membership changes and automatic recovery on this member.'
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l audit-log-reads -d 'Also audit reads, new watches and logins.'
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l client-cert-optional -d 'Also accept clients without a certificate despite --client-cert-auth or --trusted-ca-file. A certificate that is presented is still verified.'
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l shed-clients -d 'While this member is sick and another one serves, steer the clients that have other endpoints to those.'
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l join-without-proof -d 'Accept join requests without a password, a peer certificate or member add, even if clients need credentials. Anyone who reaches the peer port can then read every key.'
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l replica -d 'Run as a read replica: a learner that stays one and serves all requests. A voter with this flag gives up its vote once the other voters number --cluster-size.'
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l restore-from-optional -d 'Ignore --restore-from if it is an absolute path that does not exist. Without this flag an empty member waits for that directory.'
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l restore-instance-credentials -d 'Read --restore-from and --initial-backup with the credentials of this cloud instance, if the environment has none.'
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l self-healing -d 'Run in self-healing mode, like quorate boot: rejoin the cluster without an operator after the data directory was lost or corrupted.'
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l enable-log-rotation -d 'Rotate the log file when it reaches its maximum size. --log-outputs may name only one file.'
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l client-cert-auth -d 'Require a TLS client certificate from clients (mTLS).'
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l auto-tls -d 'Generate a self-signed certificate for client connections at startup.'
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l peer-client-cert-auth -d 'Require a TLS client certificate from peers (mTLS).'
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l peer-auto-tls -d 'Generate a self-signed certificate for peer connections at startup.'
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l peer-skip-client-san-verification -d 'Do not check the SANs of a peer\'s client certificate against the peer\'s address.'
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l force-new-cluster -d 'Start as a single-member cluster with the existing data. Use once, when the other members are permanently lost. quorate recover is safer.'
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l version -d 'Print the version and exit'
complete -c quorate -n "__fish_quorate_using_subcommand boot" -s h -l help -d 'Print help'
complete -c quorate -n "__fish_quorate_using_subcommand check" -l name -d 'Name of this member, as listed in --initial-cluster.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l data-dir -d 'Path of the data directory.' -r -f -a "(__fish_complete_directories)"
complete -c quorate -n "__fish_quorate_using_subcommand check" -l wal-dir -d 'Directory for the raft log (WAL), to put it on a separate disk. Set it before the first start. Inside the member subdirectory of --data-dir, only the default, member/wal, is allowed.' -r -f -a "(__fish_complete_directories)"
complete -c quorate -n "__fish_quorate_using_subcommand check" -l snapshot-count -d 'Number of applied entries after which the raft log may be truncated. 2 MiB of entries also triggers truncation.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l heartbeat-interval -d 'Interval between the leader\'s heartbeats.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l election-timeout -d 'Time without a heartbeat before members start an election. At least five heartbeat intervals.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l listen-peer-urls -d 'URLs to listen on for peer traffic: http, https, unix or unixs. An address listed with both http and https accepts both.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l listen-client-urls -d 'URLs to listen on for client gRPC and HTTP traffic: http, https, unix or unixs. An address listed with both http and https accepts both.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l listen-client-http-urls -d 'URLs to listen on for client HTTP traffic only. If set, --listen-client-urls serves only gRPC.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l quota-backend-bytes -d 'Database bytes in use above which writes are rejected (NOSPACE). 0 means 2 GiB; a negative value disables the quota.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l backend-batch-interval -d 'Maximum time before pending rows are committed to the database; 0 means 100ms.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l backend-batch-limit -d 'Number of pending rows that triggers a database commit; 0 means 10000.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l max-txn-ops -d 'Maximum operations in a transaction, including nested ones.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l max-request-bytes -d 'Maximum size of a client request in bytes, at most 16711680.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l max-concurrent-streams -d 'Maximum concurrent requests and streams per client connection.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l grpc-keepalive-min-time -d 'Minimum interval between client pings without TLS. A client that pings more often is disconnected.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l grpc-keepalive-interval -d 'Idle time before the member pings a client; 0 disables pings.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l grpc-keepalive-timeout -d 'Timeout for a client\'s response to a ping; 0 means no timeout.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l feature-gates -d 'Feature gates to enable or disable, as Name=true,Other=false.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l initial-advertise-peer-urls -d 'Peer URLs to advertise to the other members.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l initial-cluster -d 'Initial members for bootstrap, as name=url,name=url. Used only when the data directory is empty.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l initial-cluster-state -d 'Whether a member with an empty data directory bootstraps a new cluster or joins an existing one.' -r -f -a "new\t''
existing\t''"
complete -c quorate -n "__fish_quorate_using_subcommand check" -l initial-cluster-token -d 'Bootstrap token that distinguishes clusters created with the same peer URLs.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l advertise-client-urls -d 'Client URLs to advertise. Required with --listen-client-urls.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l discovery -d 'Discovery URL, including the token, through which the initial members find each other.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l discovery-token -d 'Token that identifies this cluster at the discovery service.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l discovery-endpoints -d 'Client URLs of the cluster that acts as the discovery service.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l discovery-dial-timeout -d 'Timeout for connecting to the discovery service.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l discovery-request-timeout -d 'Timeout for each request to the discovery service.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l discovery-cert -d 'TLS client certificate for the discovery service.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l discovery-key -d 'Private key for --discovery-cert.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l discovery-cacert -d 'CA certificates for verifying the discovery service.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l discovery-user -d 'User name, or user:password, for the discovery service.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l discovery-password -d 'Password for the discovery service.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l discovery-fallback -d 'What to do if the cluster at the --discovery URL is already full.' -r -f -a "exit\t''
proxy\t''"
complete -c quorate -n "__fish_quorate_using_subcommand check" -l discovery-proxy -d 'HTTP proxy for requests to the discovery service.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l discovery-srv -d 'DNS domain whose SRV records list the initial members.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l discovery-srv-name -d 'Suffix of the SRV service name to query.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l auto-compaction-retention -d 'History to keep: hours, a duration or a number of revisions. 0 disables auto compaction.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l auto-compaction-mode -d 'Whether --auto-compaction-retention is a duration or a number of revisions.' -r -f -a "periodic\t''
revision\t''"
complete -c quorate -n "__fish_quorate_using_subcommand check" -l admin-socket -d 'Path of the Unix socket for quorate admin. Only root and the member\'s user can connect. Empty disables the socket.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand check" -l agent-dead-after -d 'How long a member must be unreachable before a joining member may replace it; at least 1m.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l agent-time-scale -d 'Multiplier for the membership controller\'s timers, for tests.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l audit-log -d 'Write an audit log of writes, administrative changes and refused requests to stderr, stdout, systemd/journal or a file path. Empty disables the audit log.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l audit-log-prefixes -d 'Audit reads and writes only for keys with one of these prefixes. Empty means all keys.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l audit-log-rotation-config-json -d 'Rotation of the audit log file, in the format of --log-rotation-config-json. Unless this flag is given, the files also take at most a sixteenth of their disk, and old ones are deleted when it fills.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l audit-log-users -d 'Audit reads and writes only for these users. Empty means all callers.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l backup-cert-cn -d 'Common name of the client certificates that may take backups without being a user. They can read all keys and users, and change nothing.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l backup-flags -d 'Further flags of quoratectl backup run for --backup-to, each as --name=value, separated by spaces.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l backup-to -d 'Backup store, for containers: the member runs quoratectl backup run while it serves, with no password or certificate. Needs --admin-socket, and a directory outside --data-dir or a bucket.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l bootstrap-policy -d 'Which members must confirm that they have no data before a new cluster is bootstrapped: every initial member, or, as in etcd, only those that respond. With majority, losing most disks at once creates a second, empty cluster. With a witness, quorate boot needs the witness and a quorum; force replaces the cluster recorded in the witness, once.' -r -f -a "unanimous\t''
majority\t''
witness\t''
force\t''
never\t''"
complete -c quorate -n "__fish_quorate_using_subcommand check" -l cluster-size -d 'Desired number of voters; 0 uses the size of the StatefulSet or discovery token, if any.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l join-password-file -d 'File with root\'s password, or with a secret that all members share, for joining a cluster whose clients need credentials. Reread at every use. It sets no password and does not enable authentication.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand check" -l join-seeds -d 'Peer URLs to send join requests to. With --initial-cluster-state existing, a member with an empty data directory joins automatically. Implies --self-healing.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l join-seeds-file -d 'File with additional join seeds, one per line. Reread before every attempt.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand check" -l kubernetes-service-account-dir -d 'Directory with the pod\'s service account token, CA certificate and namespace.' -r -f -a "(__fish_complete_directories)"
complete -c quorate -n "__fish_quorate_using_subcommand check" -l kubernetes-statefulset -d 'StatefulSet of this pod. quorate boot takes the member names and the cluster size from it.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l lease-checkpoint-interval -d 'Maximum delay that leader elections and restarts may add to a lease\'s expiry; at least 1s.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l leader-priority -d 'A leader hands over to a healthy voter with a higher priority. 0 makes a tiebreaker, which publishes no client URLs and slows no writes.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l max-voters -d 'Members that join beyond this number of voters become read replicas, and one of them takes the place of a removed voter. Set it on all members. 0 means no limit.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l other-peers-client-urls -d 'Client URLs of other members, which quorate boot uses to find the cluster.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l quorum-loss-after -d 'How long a majority of members must have been without their data before --quorum-loss-policy auto recovers the cluster.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l quorum-loss-policy -d 'What quorate boot does on quorum loss caused by lost disks: wait for quorate recover (manual), or recover from the best surviving copy (auto), which may lose writes.' -r -f -a "manual\t''
auto\t''"
complete -c quorate -n "__fish_quorate_using_subcommand check" -l quota-compaction -d 'Compact the oldest history when 75% of the quota is in use, even within --auto-compaction-retention. auto means on in self-healing mode or with join seeds, unless the retention is set to 0.' -r -f -a "auto\t''
on\t''
off\t''"
complete -c quorate -n "__fish_quorate_using_subcommand check" -l restore-from -d 'Backup store of this cluster. If it contains a backup, quorate boot does not bootstrap an empty cluster, and --quorum-loss-policy auto restores the newest backup.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l restore-file -d 'Path outside the data directory. If a snapshot is there at the start, quorate boot restores it into an empty data directory as a new cluster, and deletes it.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand check" -l initial-backup -d 'Backup store from which quorate boot restores a new cluster instead of bootstrapping an empty one. Needs --witness.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l initial-backup-flags -d 'Comma-separated flags of quoratectl backup restore that select the backup in --initial-backup, such as --line=2. By default the newest is restored.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l restore-line -d 'Timeline of --restore-from to restore when quorate boot reports that the choice is doubtful; 0 chooses automatically.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l restore-identity-file -d 'File with the age private key for the encrypted backups in --restore-from and --initial-backup.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand check" -l value-cache-bytes -d 'Memory for caching the values of live keys; other values are read from disk. 0 means a quarter of the memory available to this process.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l witness -d 'Where quorate boot records that the cluster exists: file:PATH, kubernetes:CONFIGMAP or a discovery URL. The witness does not vote. Implied by --discovery.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l zone -d 'Name of the room or availability zone of this member. Status shows it, and warns if the quorum depends on one zone.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l metrics -d 'Whether /metrics includes histograms per gRPC method.' -r -f -a "basic\t''
extensive\t''"
complete -c quorate -n "__fish_quorate_using_subcommand check" -l listen-metrics-urls -d 'Additional URLs that serve only /metrics, the health endpoints and the status page.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l log-outputs -d 'Log destinations: stderr, stdout, systemd/journal or file paths; default means stderr.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l log-level -d 'Minimum level of messages to log.' -r -f -a "debug\t''
info\t''
warn\t''
error\t''
dpanic\t''
panic\t''
fatal\t''"
complete -c quorate -n "__fish_quorate_using_subcommand check" -l log-format -d 'Log format: one JSON object per line, or human-readable text.' -r -f -a "json\t''
console\t''"
complete -c quorate -n "__fish_quorate_using_subcommand check" -l log-rotation-config-json -d 'Log rotation settings as JSON: maxsize (megabytes per file), maxage (days to keep old files), maxbackups (old files to keep) and compress; 0 means no limit.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l warning-unary-request-duration -d 'Log unary requests that take longer than this, with their caller, keys and wait times; 0 disables the warning.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l corrupt-check-time -d 'Interval between corruption checks across members; 0 disables them.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l compact-hash-check-time -d 'Interval at which the leader compares the members\' compaction hashes.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l compaction-batch-limit -d 'Maximum revisions deleted in one compaction batch.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l compaction-sleep-interval -d 'Pause between compaction batches.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l watch-progress-notify-interval -d 'Interval between progress notifications for idle watches that request them.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l warning-apply-duration -d 'Log a warning if applying a batch of entries takes longer than this; 0 disables the warning.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l max-learners -d 'Maximum number of learners in the cluster.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l downgrade-check-time -d 'Interval at which the leader checks whether a downgrade is complete.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l snapshot-catchup-entries -d 'Raft log entries to keep after they are in the database, so that a slow or unreachable member can catch up. A database above 1 GiB keeps more, up to a quarter of its size.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l cert-file -d 'TLS server certificate for client connections.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand check" -l key-file -d 'Private key for --cert-file.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand check" -l client-crl-file -d 'Certificate revocation list (CRL) for client certificates.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand check" -l client-cert-allowed-hostname -d 'Allowed host names: a client certificate must have one of them as a SAN.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l trusted-ca-file -d 'CA certificates for verifying client certificates.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand check" -l peer-cert-file -d 'TLS certificate for peer connections.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand check" -l peer-key-file -d 'Private key for --peer-cert-file.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand check" -l peer-client-cert-file -d 'TLS client certificate for outgoing peer connections.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand check" -l peer-client-key-file -d 'Private key for --peer-client-cert-file.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand check" -l peer-trusted-ca-file -d 'CA certificates for verifying peer certificates.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand check" -l peer-cert-allowed-cn -d 'Allowed common names (CN): a peer certificate must have one of them.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l peer-cert-allowed-hostname -d 'Allowed host names: a peer certificate must have one of them as a SAN.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l peer-crl-file -d 'Certificate revocation list (CRL) for peer certificates.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand check" -l self-signed-cert-validity -d 'Validity of generated self-signed certificates, in years.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l cipher-suites -d 'Allowed TLS cipher suites; empty means the defaults.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l tls-min-version -d 'Minimum TLS version.' -r -f -a "TLS1.2\t''
TLS1.3\t''"
complete -c quorate -n "__fish_quorate_using_subcommand check" -l tls-max-version -d 'Maximum TLS version; empty means the newest supported.' -r -f -a "TLS1.2\t''
TLS1.3\t''"
complete -c quorate -n "__fish_quorate_using_subcommand check" -l cors -d 'Origins allowed to call the HTTP API (CORS); * allows all. By default all are allowed with authentication, and none without.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l host-whitelist -d 'Host names allowed in HTTP requests; * allows all.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l auth-token -d 'Type of auth token: simple, or jwt,sign-method=<method>,priv-key=<file>,pub-key=<file>,ttl=<duration>.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l bcrypt-cost -d 'The bcrypt cost factor for hashing passwords.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l auth-token-ttl -d 'Seconds after which an unused simple token expires; 0 means 300.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l config-file -d 'YAML or JSON configuration file' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand check" -l memory-mlock -d 'Lock the process\'s memory so that it is never swapped out.'
complete -c quorate -n "__fish_quorate_using_subcommand check" -l socket-reuse-port -d 'Let several processes listen on the same port (SO_REUSEPORT).'
complete -c quorate -n "__fish_quorate_using_subcommand check" -l enable-grpc-gateway -d 'Serve the gRPC gateway (the JSON API) under /v3/.'
complete -c quorate -n "__fish_quorate_using_subcommand check" -l discovery-insecure-skip-tls-verify -d 'Do not verify the discovery service\'s TLS certificate.'
complete -c quorate -n "__fish_quorate_using_subcommand check" -l strict-reconfig-check -d 'Reject membership changes that would cause quorum loss.'
complete -c quorate -n "__fish_quorate_using_subcommand check" -l pre-vote -d 'Use raft pre-vote: start an election only if it can be won.'
complete -c quorate -n "__fish_quorate_using_subcommand check" -l agent-exit-on-refuse -d 'Exit when quorate boot refuses to start. If false, the process keeps running and reports not ready.'
complete -c quorate -n "__fish_quorate_using_subcommand check" -l agent-pause -d 'Disable automatic membership changes and automatic recovery on this member.'
complete -c quorate -n "__fish_quorate_using_subcommand check" -l audit-log-reads -d 'Also audit reads, new watches and logins.'
complete -c quorate -n "__fish_quorate_using_subcommand check" -l client-cert-optional -d 'Also accept clients without a certificate despite --client-cert-auth or --trusted-ca-file. A certificate that is presented is still verified.'
complete -c quorate -n "__fish_quorate_using_subcommand check" -l shed-clients -d 'While this member is sick and another one serves, steer the clients that have other endpoints to those.'
complete -c quorate -n "__fish_quorate_using_subcommand check" -l join-without-proof -d 'Accept join requests without a password, a peer certificate or member add, even if clients need credentials. Anyone who reaches the peer port can then read every key.'
complete -c quorate -n "__fish_quorate_using_subcommand check" -l replica -d 'Run as a read replica: a learner that stays one and serves all requests. A voter with this flag gives up its vote once the other voters number --cluster-size.'
complete -c quorate -n "__fish_quorate_using_subcommand check" -l restore-from-optional -d 'Ignore --restore-from if it is an absolute path that does not exist. Without this flag an empty member waits for that directory.'
complete -c quorate -n "__fish_quorate_using_subcommand check" -l restore-instance-credentials -d 'Read --restore-from and --initial-backup with the credentials of this cloud instance, if the environment has none.'
complete -c quorate -n "__fish_quorate_using_subcommand check" -l self-healing -d 'Run in self-healing mode, like quorate boot: rejoin the cluster without an operator after the data directory was lost or corrupted.'
complete -c quorate -n "__fish_quorate_using_subcommand check" -l enable-log-rotation -d 'Rotate the log file when it reaches its maximum size. --log-outputs may name only one file.'
complete -c quorate -n "__fish_quorate_using_subcommand check" -l client-cert-auth -d 'Require a TLS client certificate from clients (mTLS).'
complete -c quorate -n "__fish_quorate_using_subcommand check" -l auto-tls -d 'Generate a self-signed certificate for client connections at startup.'
complete -c quorate -n "__fish_quorate_using_subcommand check" -l peer-client-cert-auth -d 'Require a TLS client certificate from peers (mTLS).'
complete -c quorate -n "__fish_quorate_using_subcommand check" -l peer-auto-tls -d 'Generate a self-signed certificate for peer connections at startup.'
complete -c quorate -n "__fish_quorate_using_subcommand check" -l peer-skip-client-san-verification -d 'Do not check the SANs of a peer\'s client certificate against the peer\'s address.'
complete -c quorate -n "__fish_quorate_using_subcommand check" -l force-new-cluster -d 'Start as a single-member cluster with the existing data. Use once, when the other members are permanently lost. quorate recover is safer.'
complete -c quorate -n "__fish_quorate_using_subcommand check" -l version -d 'Print the version and exit'
complete -c quorate -n "__fish_quorate_using_subcommand check" -s h -l help -d 'Print help'
complete -c quorate -n "__fish_quorate_using_subcommand admin; and not __fish_seen_subcommand_from status snapshot leave remove compact defragment usage limit disarm reset-password auth confirm-move choose lost-keys recover restore lock" -l socket -d 'The member\'s --admin-socket. Default: ETCD_ADMIN_SOCKET, else admin-socket in /etc/quorate/quorate.yaml' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand admin; and not __fish_seen_subcommand_from status snapshot leave remove compact defragment usage limit disarm reset-password auth confirm-move choose lost-keys recover restore lock" -l timeout-s -d 'Seconds to wait for the response, except to snapshot and restore. The operation may continue after the timeout' -r
complete -c quorate -n "__fish_quorate_using_subcommand admin; and not __fish_seen_subcommand_from status snapshot leave remove compact defragment usage limit disarm reset-password auth confirm-move choose lost-keys recover restore lock" -s h -l help -d 'Print help'
complete -c quorate -n "__fish_quorate_using_subcommand admin; and not __fish_seen_subcommand_from status snapshot leave remove compact defragment usage limit disarm reset-password auth confirm-move choose lost-keys recover restore lock" -f -a "status" -d 'Print the member\'s state, the member list, the leader and alarms'
complete -c quorate -n "__fish_quorate_using_subcommand admin; and not __fish_seen_subcommand_from status snapshot leave remove compact defragment usage limit disarm reset-password auth confirm-move choose lost-keys recover restore lock" -f -a "snapshot" -d 'Save a snapshot of this member\'s data to a file. Needs neither a quorum nor a password'
complete -c quorate -n "__fish_quorate_using_subcommand admin; and not __fish_seen_subcommand_from status snapshot leave remove compact defragment usage limit disarm reset-password auth confirm-move choose lost-keys recover restore lock" -f -a "leave" -d 'Transfer leadership and remove this member from the cluster. The process keeps running, idle'
complete -c quorate -n "__fish_quorate_using_subcommand admin; and not __fish_seen_subcommand_from status snapshot leave remove compact defragment usage limit disarm reset-password auth confirm-move choose lost-keys recover restore lock" -f -a "remove" -d 'Remove another member, if the cluster keeps its quorum without it'
complete -c quorate -n "__fish_quorate_using_subcommand admin; and not __fish_seen_subcommand_from status snapshot leave remove compact defragment usage limit disarm reset-password auth confirm-move choose lost-keys recover restore lock" -f -a "compact" -d 'Compact the history before a revision'
complete -c quorate -n "__fish_quorate_using_subcommand admin; and not __fish_seen_subcommand_from status snapshot leave remove compact defragment usage limit disarm reset-password auth confirm-move choose lost-keys recover restore lock" -f -a "defragment" -d 'Flush the database and report its size'
complete -c quorate -n "__fish_quorate_using_subcommand admin; and not __fish_seen_subcommand_from status snapshot leave remove compact defragment usage limit disarm reset-password auth confirm-move choose lost-keys recover restore lock" -f -a "usage" -d 'Report the space that keys take, by prefix. Needs neither a quorum nor a password'
complete -c quorate -n "__fish_quorate_using_subcommand admin; and not __fish_seen_subcommand_from status snapshot leave remove compact defragment usage limit disarm reset-password auth confirm-move choose lost-keys recover restore lock" -f -a "limit" -d 'List, set or remove limits on prefixes, users and addresses. Needs no credentials'
complete -c quorate -n "__fish_quorate_using_subcommand admin; and not __fish_seen_subcommand_from status snapshot leave remove compact defragment usage limit disarm reset-password auth confirm-move choose lost-keys recover restore lock" -f -a "disarm" -d 'Clear all alarms'
complete -c quorate -n "__fish_quorate_using_subcommand admin; and not __fish_seen_subcommand_from status snapshot leave remove compact defragment usage limit disarm reset-password auth confirm-move choose lost-keys recover restore lock" -f -a "reset-password" -d 'Set a new random password for a user and print it. Use this if the root password is lost'
complete -c quorate -n "__fish_quorate_using_subcommand admin; and not __fish_seen_subcommand_from status snapshot leave remove compact defragment usage limit disarm reset-password auth confirm-move choose lost-keys recover restore lock" -f -a "auth" -d 'List the v3 users and roles, or change them. Needs no credentials'
complete -c quorate -n "__fish_quorate_using_subcommand admin; and not __fish_seen_subcommand_from status snapshot leave remove compact defragment usage limit disarm reset-password auth confirm-move choose lost-keys recover restore lock" -f -a "confirm-move" -d 'Confirm that this member no longer runs at its old address, so that it can take part in raft from the new one'
complete -c quorate -n "__fish_quorate_using_subcommand admin; and not __fish_seen_subcommand_from status snapshot leave remove compact defragment usage limit disarm reset-password auth confirm-move choose lost-keys recover restore lock" -f -a "choose" -d 'Choose which of two diverged clusters goes on. The members of the other one archive their data and join it'
complete -c quorate -n "__fish_quorate_using_subcommand admin; and not __fish_seen_subcommand_from status snapshot leave remove compact defragment usage limit disarm reset-password auth confirm-move choose lost-keys recover restore lock" -f -a "lost-keys" -d 'List the keys that this member or its archive has changed, and that the other of two diverged clusters lacks'
complete -c quorate -n "__fish_quorate_using_subcommand admin; and not __fish_seen_subcommand_from status snapshot leave remove compact defragment usage limit disarm reset-password auth confirm-move choose lost-keys recover restore lock" -f -a "recover" -d 'Recover from quorum loss: compare the survivors and print a plan, or carry out a confirmed plan'
complete -c quorate -n "__fish_quorate_using_subcommand admin; and not __fish_seen_subcommand_from status snapshot leave remove compact defragment usage limit disarm reset-password auth confirm-move choose lost-keys recover restore lock" -f -a "restore" -d 'Replace the cluster\'s data with a snapshot: verify the file and print a plan, or carry out a confirmed plan'
complete -c quorate -n "__fish_quorate_using_subcommand admin; and not __fish_seen_subcommand_from status snapshot leave remove compact defragment usage limit disarm reset-password auth confirm-move choose lost-keys recover restore lock" -f -a "lock" -d 'Take or release a cluster-wide lock, for example to restart one member at a time'
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from status" -l socket -d 'The member\'s --admin-socket. Default: ETCD_ADMIN_SOCKET, else admin-socket in /etc/quorate/quorate.yaml' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from status" -l timeout-s -d 'Seconds to wait for the response, except to snapshot and restore. The operation may continue after the timeout' -r
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from status" -s h -l help -d 'Print help'
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from snapshot" -l socket -d 'The member\'s --admin-socket. Default: ETCD_ADMIN_SOCKET, else admin-socket in /etc/quorate/quorate.yaml' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from snapshot" -l timeout-s -d 'Seconds to wait for the response, except to snapshot and restore. The operation may continue after the timeout' -r
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from snapshot" -s h -l help -d 'Print help'
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from leave" -l socket -d 'The member\'s --admin-socket. Default: ETCD_ADMIN_SOCKET, else admin-socket in /etc/quorate/quorate.yaml' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from leave" -l timeout-s -d 'Seconds to wait for the response, except to snapshot and restore. The operation may continue after the timeout' -r
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from leave" -s h -l help -d 'Print help'
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from remove" -l reason -d 'The reason to record for the removal' -r -f -a "scale-in\t''
operator\t''"
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from remove" -l socket -d 'The member\'s --admin-socket. Default: ETCD_ADMIN_SOCKET, else admin-socket in /etc/quorate/quorate.yaml' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from remove" -l timeout-s -d 'Seconds to wait for the response, except to snapshot and restore. The operation may continue after the timeout' -r
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from remove" -s h -l help -d 'Print help'
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from compact" -l revision -d 'The oldest revision to keep. Default: the current revision' -r
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from compact" -l socket -d 'The member\'s --admin-socket. Default: ETCD_ADMIN_SOCKET, else admin-socket in /etc/quorate/quorate.yaml' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from compact" -l timeout-s -d 'Seconds to wait for the response, except to snapshot and restore. The operation may continue after the timeout' -r
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from compact" -l physical -d 'Wait until the compacted rows are deleted from this member\'s database'
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from compact" -s h -l help -d 'Print help'
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from defragment" -l socket -d 'The member\'s --admin-socket. Default: ETCD_ADMIN_SOCKET, else admin-socket in /etc/quorate/quorate.yaml' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from defragment" -l timeout-s -d 'Seconds to wait for the response, except to snapshot and restore. The operation may continue after the timeout' -r
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from defragment" -s h -l help -d 'Print help'
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from usage" -l depth -d 'Levels of prefixes to report, by default 2' -r
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from usage" -l limit -d 'How many of the largest prefixes to report, by default 20' -r
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from usage" -l socket -d 'The member\'s --admin-socket. Default: ETCD_ADMIN_SOCKET, else admin-socket in /etc/quorate/quorate.yaml' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from usage" -l timeout-s -d 'Seconds to wait for the response, except to snapshot and restore. The operation may continue after the timeout' -r
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from usage" -l v2 -d 'Report the keys of the v2 API'
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from usage" -s h -l help -d 'Print help'
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from limit" -l socket -d 'The member\'s --admin-socket. Default: ETCD_ADMIN_SOCKET, else admin-socket in /etc/quorate/quorate.yaml' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from limit" -l timeout-s -d 'Seconds to wait for the response, except to snapshot and restore. The operation may continue after the timeout' -r
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from limit" -s h -l help -d 'Print help'
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from limit" -f -a "list" -d 'List the limits with their usage on all members. Needs no quorum'
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from limit" -f -a "set" -d 'Set a limit, and replace all values that its target had'
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from limit" -f -a "remove" -d 'Remove a limit'
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from disarm" -l socket -d 'The member\'s --admin-socket. Default: ETCD_ADMIN_SOCKET, else admin-socket in /etc/quorate/quorate.yaml' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from disarm" -l timeout-s -d 'Seconds to wait for the response, except to snapshot and restore. The operation may continue after the timeout' -r
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from disarm" -s h -l help -d 'Print help'
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from reset-password" -l socket -d 'The member\'s --admin-socket. Default: ETCD_ADMIN_SOCKET, else admin-socket in /etc/quorate/quorate.yaml' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from reset-password" -l timeout-s -d 'Seconds to wait for the response, except to snapshot and restore. The operation may continue after the timeout' -r
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from reset-password" -l v2 -d 'Reset the password of a v2 API user'
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from reset-password" -s h -l help -d 'Print help'
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from auth" -l changes -d 'A JSON file with the list of changes to apply; see docs/reference/admin.md' -r
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from auth" -l socket -d 'The member\'s --admin-socket. Default: ETCD_ADMIN_SOCKET, else admin-socket in /etc/quorate/quorate.yaml' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from auth" -l timeout-s -d 'Seconds to wait for the response, except to snapshot and restore. The operation may continue after the timeout' -r
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from auth" -s h -l help -d 'Print help'
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from confirm-move" -l socket -d 'The member\'s --admin-socket. Default: ETCD_ADMIN_SOCKET, else admin-socket in /etc/quorate/quorate.yaml' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from confirm-move" -l timeout-s -d 'Seconds to wait for the response, except to snapshot and restore. The operation may continue after the timeout' -r
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from confirm-move" -s h -l help -d 'Print help'
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from choose" -l keep -d 'The ID of the cluster to keep, from the message in the status' -r
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from choose" -l socket -d 'The member\'s --admin-socket. Default: ETCD_ADMIN_SOCKET, else admin-socket in /etc/quorate/quorate.yaml' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from choose" -l timeout-s -d 'Seconds to wait for the response, except to snapshot and restore. The operation may continue after the timeout' -r
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from choose" -s h -l help -d 'Print help'
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from lost-keys" -l socket -d 'The member\'s --admin-socket. Default: ETCD_ADMIN_SOCKET, else admin-socket in /etc/quorate/quorate.yaml' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from lost-keys" -l timeout-s -d 'Seconds to wait for the response, except to snapshot and restore. The operation may continue after the timeout' -r
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from lost-keys" -s h -l help -d 'Print help'
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from recover" -l confirm -d 'The plan\'s confirmation token. Makes this member the only member of a new cluster' -r
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from recover" -l bump-revision -d 'How far to raise the revision, by default 1000000000; 0 keeps revisions and history' -r
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from recover" -l socket -d 'The member\'s --admin-socket. Default: ETCD_ADMIN_SOCKET, else admin-socket in /etc/quorate/quorate.yaml' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from recover" -l timeout-s -d 'Seconds to wait for the response, except to snapshot and restore. The operation may continue after the timeout' -r
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from recover" -s h -l help -d 'Print help'
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from restore" -l confirm -d 'The plan\'s confirmation token. Stops all members, and discards the writes after the snapshot' -r
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from restore" -l bump-revision -d 'The least number of revisions to skip; 0 keeps the snapshot\'s revision and history' -r
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from restore" -l socket -d 'The member\'s --admin-socket. Default: ETCD_ADMIN_SOCKET, else admin-socket in /etc/quorate/quorate.yaml' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from restore" -l timeout-s -d 'Seconds to wait for the response, except to snapshot and restore. The operation may continue after the timeout' -r
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from restore" -l skip-hash-check -d 'Accept a file without a checksum, such as a copy of a database'
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from restore" -s h -l help -d 'Print help'
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from lock" -l socket -d 'The member\'s --admin-socket. Default: ETCD_ADMIN_SOCKET, else admin-socket in /etc/quorate/quorate.yaml' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from lock" -l timeout-s -d 'Seconds to wait for the response, except to snapshot and restore. The operation may continue after the timeout' -r
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from lock" -s h -l help -d 'Print help'
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from lock" -f -a "take" -d 'Take a lock for this member, or extend a lock that it holds'
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from lock" -f -a "release" -d 'Release a lock that this member holds'
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l endpoints -d 'Client URLs of the other members, if their addresses have changed; the recovery is refused if one of them has a quorum' -r
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l bump-revision -d 'How far to raise the revision, so that clients resync; 0 keeps the revision and the history' -r
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l name -d 'Name of this member, as listed in --initial-cluster.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l data-dir -d 'Path of the data directory.' -r -f -a "(__fish_complete_directories)"
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l wal-dir -d 'Directory for the raft log (WAL), to put it on a separate disk. Set it before the first start. Inside the member subdirectory of --data-dir, only the default, member/wal, is allowed.' -r -f -a "(__fish_complete_directories)"
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l snapshot-count -d 'Number of applied entries after which the raft log may be truncated. 2 MiB of entries also triggers truncation.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l heartbeat-interval -d 'Interval between the leader\'s heartbeats.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l election-timeout -d 'Time without a heartbeat before members start an election. At least five heartbeat intervals.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l listen-peer-urls -d 'URLs to listen on for peer traffic: http, https, unix or unixs. An address listed with both http and https accepts both.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l listen-client-urls -d 'URLs to listen on for client gRPC and HTTP traffic: http, https, unix or unixs. An address listed with both http and https accepts both.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l listen-client-http-urls -d 'URLs to listen on for client HTTP traffic only. If set, --listen-client-urls serves only gRPC.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l quota-backend-bytes -d 'Database bytes in use above which writes are rejected (NOSPACE). 0 means 2 GiB; a negative value disables the quota.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l backend-batch-interval -d 'Maximum time before pending rows are committed to the database; 0 means 100ms.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l backend-batch-limit -d 'Number of pending rows that triggers a database commit; 0 means 10000.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l max-txn-ops -d 'Maximum operations in a transaction, including nested ones.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l max-request-bytes -d 'Maximum size of a client request in bytes, at most 16711680.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l max-concurrent-streams -d 'Maximum concurrent requests and streams per client connection.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l grpc-keepalive-min-time -d 'Minimum interval between client pings without TLS. A client that pings more often is disconnected.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l grpc-keepalive-interval -d 'Idle time before the member pings a client; 0 disables pings.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l grpc-keepalive-timeout -d 'Timeout for a client\'s response to a ping; 0 means no timeout.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l feature-gates -d 'Feature gates to enable or disable, as Name=true,Other=false.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l initial-advertise-peer-urls -d 'Peer URLs to advertise to the other members.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l initial-cluster -d 'Initial members for bootstrap, as name=url,name=url. Used only when the data directory is empty.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l initial-cluster-state -d 'Whether a member with an empty data directory bootstraps a new cluster or joins an existing one.' -r -f -a "new\t''
existing\t''"
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l initial-cluster-token -d 'Bootstrap token that distinguishes clusters created with the same peer URLs.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l advertise-client-urls -d 'Client URLs to advertise. Required with --listen-client-urls.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l discovery -d 'Discovery URL, including the token, through which the initial members find each other.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l discovery-token -d 'Token that identifies this cluster at the discovery service.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l discovery-endpoints -d 'Client URLs of the cluster that acts as the discovery service.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l discovery-dial-timeout -d 'Timeout for connecting to the discovery service.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l discovery-request-timeout -d 'Timeout for each request to the discovery service.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l discovery-cert -d 'TLS client certificate for the discovery service.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l discovery-key -d 'Private key for --discovery-cert.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l discovery-cacert -d 'CA certificates for verifying the discovery service.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l discovery-user -d 'User name, or user:password, for the discovery service.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l discovery-password -d 'Password for the discovery service.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l discovery-fallback -d 'What to do if the cluster at the --discovery URL is already full.' -r -f -a "exit\t''
proxy\t''"
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l discovery-proxy -d 'HTTP proxy for requests to the discovery service.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l discovery-srv -d 'DNS domain whose SRV records list the initial members.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l discovery-srv-name -d 'Suffix of the SRV service name to query.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l auto-compaction-retention -d 'History to keep: hours, a duration or a number of revisions. 0 disables auto compaction.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l auto-compaction-mode -d 'Whether --auto-compaction-retention is a duration or a number of revisions.' -r -f -a "periodic\t''
revision\t''"
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l admin-socket -d 'Path of the Unix socket for quorate admin. Only root and the member\'s user can connect. Empty disables the socket.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l agent-dead-after -d 'How long a member must be unreachable before a joining member may replace it; at least 1m.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l agent-time-scale -d 'Multiplier for the membership controller\'s timers, for tests.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l audit-log -d 'Write an audit log of writes, administrative changes and refused requests to stderr, stdout, systemd/journal or a file path. Empty disables the audit log.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l audit-log-prefixes -d 'Audit reads and writes only for keys with one of these prefixes. Empty means all keys.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l audit-log-rotation-config-json -d 'Rotation of the audit log file, in the format of --log-rotation-config-json. Unless this flag is given, the files also take at most a sixteenth of their disk, and old ones are deleted when it fills.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l audit-log-users -d 'Audit reads and writes only for these users. Empty means all callers.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l backup-cert-cn -d 'Common name of the client certificates that may take backups without being a user. They can read all keys and users, and change nothing.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l backup-flags -d 'Further flags of quoratectl backup run for --backup-to, each as --name=value, separated by spaces.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l backup-to -d 'Backup store, for containers: the member runs quoratectl backup run while it serves, with no password or certificate. Needs --admin-socket, and a directory outside --data-dir or a bucket.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l bootstrap-policy -d 'Which members must confirm that they have no data before a new cluster is bootstrapped: every initial member, or, as in etcd, only those that respond. With majority, losing most disks at once creates a second, empty cluster. With a witness, quorate boot needs the witness and a quorum; force replaces the cluster recorded in the witness, once.' -r -f -a "unanimous\t''
majority\t''
witness\t''
force\t''
never\t''"
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l cluster-size -d 'Desired number of voters; 0 uses the size of the StatefulSet or discovery token, if any.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l join-password-file -d 'File with root\'s password, or with a secret that all members share, for joining a cluster whose clients need credentials. Reread at every use. It sets no password and does not enable authentication.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l join-seeds -d 'Peer URLs to send join requests to. With --initial-cluster-state existing, a member with an empty data directory joins automatically. Implies --self-healing.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l join-seeds-file -d 'File with additional join seeds, one per line. Reread before every attempt.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l kubernetes-service-account-dir -d 'Directory with the pod\'s service account token, CA certificate and namespace.' -r -f -a "(__fish_complete_directories)"
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l kubernetes-statefulset -d 'StatefulSet of this pod. quorate boot takes the member names and the cluster size from it.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l lease-checkpoint-interval -d 'Maximum delay that leader elections and restarts may add to a lease\'s expiry; at least 1s.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l leader-priority -d 'A leader hands over to a healthy voter with a higher priority. 0 makes a tiebreaker, which publishes no client URLs and slows no writes.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l max-voters -d 'Members that join beyond this number of voters become read replicas, and one of them takes the place of a removed voter. Set it on all members. 0 means no limit.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l other-peers-client-urls -d 'Client URLs of other members, which quorate boot uses to find the cluster.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l quorum-loss-after -d 'How long a majority of members must have been without their data before --quorum-loss-policy auto recovers the cluster.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l quorum-loss-policy -d 'What quorate boot does on quorum loss caused by lost disks: wait for quorate recover (manual), or recover from the best surviving copy (auto), which may lose writes.' -r -f -a "manual\t''
auto\t''"
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l quota-compaction -d 'Compact the oldest history when 75% of the quota is in use, even within --auto-compaction-retention. auto means on in self-healing mode or with join seeds, unless the retention is set to 0.' -r -f -a "auto\t''
on\t''
off\t''"
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l restore-from -d 'Backup store of this cluster. If it contains a backup, quorate boot does not bootstrap an empty cluster, and --quorum-loss-policy auto restores the newest backup.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l restore-file -d 'Path outside the data directory. If a snapshot is there at the start, quorate boot restores it into an empty data directory as a new cluster, and deletes it.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l initial-backup -d 'Backup store from which quorate boot restores a new cluster instead of bootstrapping an empty one. Needs --witness.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l initial-backup-flags -d 'Comma-separated flags of quoratectl backup restore that select the backup in --initial-backup, such as --line=2. By default the newest is restored.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l restore-line -d 'Timeline of --restore-from to restore when quorate boot reports that the choice is doubtful; 0 chooses automatically.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l restore-identity-file -d 'File with the age private key for the encrypted backups in --restore-from and --initial-backup.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l value-cache-bytes -d 'Memory for caching the values of live keys; other values are read from disk. 0 means a quarter of the memory available to this process.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l witness -d 'Where quorate boot records that the cluster exists: file:PATH, kubernetes:CONFIGMAP or a discovery URL. The witness does not vote. Implied by --discovery.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l zone -d 'Name of the room or availability zone of this member. Status shows it, and warns if the quorum depends on one zone.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l metrics -d 'Whether /metrics includes histograms per gRPC method.' -r -f -a "basic\t''
extensive\t''"
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l listen-metrics-urls -d 'Additional URLs that serve only /metrics, the health endpoints and the status page.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l log-outputs -d 'Log destinations: stderr, stdout, systemd/journal or file paths; default means stderr.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l log-level -d 'Minimum level of messages to log.' -r -f -a "debug\t''
info\t''
warn\t''
error\t''
dpanic\t''
panic\t''
fatal\t''"
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l log-format -d 'Log format: one JSON object per line, or human-readable text.' -r -f -a "json\t''
console\t''"
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l log-rotation-config-json -d 'Log rotation settings as JSON: maxsize (megabytes per file), maxage (days to keep old files), maxbackups (old files to keep) and compress; 0 means no limit.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l warning-unary-request-duration -d 'Log unary requests that take longer than this, with their caller, keys and wait times; 0 disables the warning.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l corrupt-check-time -d 'Interval between corruption checks across members; 0 disables them.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l compact-hash-check-time -d 'Interval at which the leader compares the members\' compaction hashes.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l compaction-batch-limit -d 'Maximum revisions deleted in one compaction batch.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l compaction-sleep-interval -d 'Pause between compaction batches.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l watch-progress-notify-interval -d 'Interval between progress notifications for idle watches that request them.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l warning-apply-duration -d 'Log a warning if applying a batch of entries takes longer than this; 0 disables the warning.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l max-learners -d 'Maximum number of learners in the cluster.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l downgrade-check-time -d 'Interval at which the leader checks whether a downgrade is complete.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l snapshot-catchup-entries -d 'Raft log entries to keep after they are in the database, so that a slow or unreachable member can catch up. A database above 1 GiB keeps more, up to a quarter of its size.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l cert-file -d 'TLS server certificate for client connections.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l key-file -d 'Private key for --cert-file.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l client-crl-file -d 'Certificate revocation list (CRL) for client certificates.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l client-cert-allowed-hostname -d 'Allowed host names: a client certificate must have one of them as a SAN.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l trusted-ca-file -d 'CA certificates for verifying client certificates.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l peer-cert-file -d 'TLS certificate for peer connections.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l peer-key-file -d 'Private key for --peer-cert-file.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l peer-client-cert-file -d 'TLS client certificate for outgoing peer connections.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l peer-client-key-file -d 'Private key for --peer-client-cert-file.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l peer-trusted-ca-file -d 'CA certificates for verifying peer certificates.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l peer-cert-allowed-cn -d 'Allowed common names (CN): a peer certificate must have one of them.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l peer-cert-allowed-hostname -d 'Allowed host names: a peer certificate must have one of them as a SAN.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l peer-crl-file -d 'Certificate revocation list (CRL) for peer certificates.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l self-signed-cert-validity -d 'Validity of generated self-signed certificates, in years.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l cipher-suites -d 'Allowed TLS cipher suites; empty means the defaults.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l tls-min-version -d 'Minimum TLS version.' -r -f -a "TLS1.2\t''
TLS1.3\t''"
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l tls-max-version -d 'Maximum TLS version; empty means the newest supported.' -r -f -a "TLS1.2\t''
TLS1.3\t''"
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l cors -d 'Origins allowed to call the HTTP API (CORS); * allows all. By default all are allowed with authentication, and none without.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l host-whitelist -d 'Host names allowed in HTTP requests; * allows all.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l auth-token -d 'Type of auth token: simple, or jwt,sign-method=<method>,priv-key=<file>,pub-key=<file>,ttl=<duration>.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l bcrypt-cost -d 'The bcrypt cost factor for hashing passwords.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l auth-token-ttl -d 'Seconds after which an unused simple token expires; 0 means 300.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l config-file -d 'YAML or JSON configuration file' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand recover" -s y -l yes -d 'Recover without asking for confirmation'
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l dry-run -d 'Print the member\'s state and the recovery plan, and change nothing'
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l memory-mlock -d 'Lock the process\'s memory so that it is never swapped out.'
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l socket-reuse-port -d 'Let several processes listen on the same port (SO_REUSEPORT).'
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l enable-grpc-gateway -d 'Serve the gRPC gateway (the JSON API) under /v3/.'
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l discovery-insecure-skip-tls-verify -d 'Do not verify the discovery service\'s TLS certificate.'
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l strict-reconfig-check -d 'Reject membership changes that would cause quorum loss.'
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l pre-vote -d 'Use raft pre-vote: start an election only if it can be won.'
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l agent-exit-on-refuse -d 'Exit when quorate boot refuses to start. If false, the process keeps running and reports not ready.'
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l agent-pause -d 'Disable automatic membership changes and automatic recovery on this member.'
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l audit-log-reads -d 'Also audit reads, new watches and logins.'
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l client-cert-optional -d 'Also accept clients without a certificate despite --client-cert-auth or --trusted-ca-file. A certificate that is presented is still verified.'
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l shed-clients -d 'While this member is sick and another one serves, steer the clients that have other endpoints to those.'
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l join-without-proof -d 'Accept join requests without a password, a peer certificate or member add, even if clients need credentials. Anyone who reaches the peer port can then read every key.'
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l replica -d 'Run as a read replica: a learner that stays one and serves all requests. A voter with this flag gives up its vote once the other voters number --cluster-size.'
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l restore-from-optional -d 'Ignore --restore-from if it is an absolute path that does not exist. Without this flag an empty member waits for that directory.'
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l restore-instance-credentials -d 'Read --restore-from and --initial-backup with the credentials of this cloud instance, if the environment has none.'
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l self-healing -d 'Run in self-healing mode, like quorate boot: rejoin the cluster without an operator after the data directory was lost or corrupted.'
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l enable-log-rotation -d 'Rotate the log file when it reaches its maximum size. --log-outputs may name only one file.'
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l client-cert-auth -d 'Require a TLS client certificate from clients (mTLS).'
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l auto-tls -d 'Generate a self-signed certificate for client connections at startup.'
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l peer-client-cert-auth -d 'Require a TLS client certificate from peers (mTLS).'
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l peer-auto-tls -d 'Generate a self-signed certificate for peer connections at startup.'
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l peer-skip-client-san-verification -d 'Do not check the SANs of a peer\'s client certificate against the peer\'s address.'
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l force-new-cluster -d 'Start as a single-member cluster with the existing data. Use once, when the other members are permanently lost. quorate recover is safer.'
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l version -d 'Print the version and exit'
complete -c quorate -n "__fish_quorate_using_subcommand recover" -s h -l help -d 'Print help'
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l name -d 'Name of this member, as listed in --initial-cluster.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l data-dir -d 'Path of the data directory.' -r -f -a "(__fish_complete_directories)"
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l wal-dir -d 'Directory for the raft log (WAL), to put it on a separate disk. Set it before the first start. Inside the member subdirectory of --data-dir, only the default, member/wal, is allowed.' -r -f -a "(__fish_complete_directories)"
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l snapshot-count -d 'Number of applied entries after which the raft log may be truncated. 2 MiB of entries also triggers truncation.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l heartbeat-interval -d 'Interval between the leader\'s heartbeats.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l election-timeout -d 'Time without a heartbeat before members start an election. At least five heartbeat intervals.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l listen-peer-urls -d 'URLs to listen on for peer traffic: http, https, unix or unixs. An address listed with both http and https accepts both.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l listen-client-urls -d 'URLs to listen on for client gRPC and HTTP traffic: http, https, unix or unixs. An address listed with both http and https accepts both.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l listen-client-http-urls -d 'URLs to listen on for client HTTP traffic only. If set, --listen-client-urls serves only gRPC.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l quota-backend-bytes -d 'Database bytes in use above which writes are rejected (NOSPACE). 0 means 2 GiB; a negative value disables the quota.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l backend-batch-interval -d 'Maximum time before pending rows are committed to the database; 0 means 100ms.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l backend-batch-limit -d 'Number of pending rows that triggers a database commit; 0 means 10000.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l max-txn-ops -d 'Maximum operations in a transaction, including nested ones.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l max-request-bytes -d 'Maximum size of a client request in bytes, at most 16711680.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l max-concurrent-streams -d 'Maximum concurrent requests and streams per client connection.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l grpc-keepalive-min-time -d 'Minimum interval between client pings without TLS. A client that pings more often is disconnected.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l grpc-keepalive-interval -d 'Idle time before the member pings a client; 0 disables pings.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l grpc-keepalive-timeout -d 'Timeout for a client\'s response to a ping; 0 means no timeout.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l feature-gates -d 'Feature gates to enable or disable, as Name=true,Other=false.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l initial-advertise-peer-urls -d 'Peer URLs to advertise to the other members.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l initial-cluster -d 'Initial members for bootstrap, as name=url,name=url. Used only when the data directory is empty.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l initial-cluster-state -d 'Whether a member with an empty data directory bootstraps a new cluster or joins an existing one.' -r -f -a "new\t''
existing\t''"
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l initial-cluster-token -d 'Bootstrap token that distinguishes clusters created with the same peer URLs.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l advertise-client-urls -d 'Client URLs to advertise. Required with --listen-client-urls.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l discovery -d 'Discovery URL, including the token, through which the initial members find each other.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l discovery-token -d 'Token that identifies this cluster at the discovery service.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l discovery-endpoints -d 'Client URLs of the cluster that acts as the discovery service.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l discovery-dial-timeout -d 'Timeout for connecting to the discovery service.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l discovery-request-timeout -d 'Timeout for each request to the discovery service.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l discovery-cert -d 'TLS client certificate for the discovery service.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l discovery-key -d 'Private key for --discovery-cert.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l discovery-cacert -d 'CA certificates for verifying the discovery service.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l discovery-user -d 'User name, or user:password, for the discovery service.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l discovery-password -d 'Password for the discovery service.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l discovery-fallback -d 'What to do if the cluster at the --discovery URL is already full.' -r -f -a "exit\t''
proxy\t''"
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l discovery-proxy -d 'HTTP proxy for requests to the discovery service.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l discovery-srv -d 'DNS domain whose SRV records list the initial members.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l discovery-srv-name -d 'Suffix of the SRV service name to query.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l auto-compaction-retention -d 'History to keep: hours, a duration or a number of revisions. 0 disables auto compaction.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l auto-compaction-mode -d 'Whether --auto-compaction-retention is a duration or a number of revisions.' -r -f -a "periodic\t''
revision\t''"
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l admin-socket -d 'Path of the Unix socket for quorate admin. Only root and the member\'s user can connect. Empty disables the socket.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l agent-dead-after -d 'How long a member must be unreachable before a joining member may replace it; at least 1m.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l agent-time-scale -d 'Multiplier for the membership controller\'s timers, for tests.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l audit-log -d 'Write an audit log of writes, administrative changes and refused requests to stderr, stdout, systemd/journal or a file path. Empty disables the audit log.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l audit-log-prefixes -d 'Audit reads and writes only for keys with one of these prefixes. Empty means all keys.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l audit-log-rotation-config-json -d 'Rotation of the audit log file, in the format of --log-rotation-config-json. Unless this flag is given, the files also take at most a sixteenth of their disk, and old ones are deleted when it fills.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l audit-log-users -d 'Audit reads and writes only for these users. Empty means all callers.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l backup-cert-cn -d 'Common name of the client certificates that may take backups without being a user. They can read all keys and users, and change nothing.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l backup-flags -d 'Further flags of quoratectl backup run for --backup-to, each as --name=value, separated by spaces.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l backup-to -d 'Backup store, for containers: the member runs quoratectl backup run while it serves, with no password or certificate. Needs --admin-socket, and a directory outside --data-dir or a bucket.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l bootstrap-policy -d 'Which members must confirm that they have no data before a new cluster is bootstrapped: every initial member, or, as in etcd, only those that respond. With majority, losing most disks at once creates a second, empty cluster. With a witness, quorate boot needs the witness and a quorum; force replaces the cluster recorded in the witness, once.' -r -f -a "unanimous\t''
majority\t''
witness\t''
force\t''
never\t''"
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l cluster-size -d 'Desired number of voters; 0 uses the size of the StatefulSet or discovery token, if any.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l join-password-file -d 'File with root\'s password, or with a secret that all members share, for joining a cluster whose clients need credentials. Reread at every use. It sets no password and does not enable authentication.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l join-seeds -d 'Peer URLs to send join requests to. With --initial-cluster-state existing, a member with an empty data directory joins automatically. Implies --self-healing.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l join-seeds-file -d 'File with additional join seeds, one per line. Reread before every attempt.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l kubernetes-service-account-dir -d 'Directory with the pod\'s service account token, CA certificate and namespace.' -r -f -a "(__fish_complete_directories)"
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l kubernetes-statefulset -d 'StatefulSet of this pod. quorate boot takes the member names and the cluster size from it.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l lease-checkpoint-interval -d 'Maximum delay that leader elections and restarts may add to a lease\'s expiry; at least 1s.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l leader-priority -d 'A leader hands over to a healthy voter with a higher priority. 0 makes a tiebreaker, which publishes no client URLs and slows no writes.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l max-voters -d 'Members that join beyond this number of voters become read replicas, and one of them takes the place of a removed voter. Set it on all members. 0 means no limit.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l other-peers-client-urls -d 'Client URLs of other members, which quorate boot uses to find the cluster.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l quorum-loss-after -d 'How long a majority of members must have been without their data before --quorum-loss-policy auto recovers the cluster.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l quorum-loss-policy -d 'What quorate boot does on quorum loss caused by lost disks: wait for quorate recover (manual), or recover from the best surviving copy (auto), which may lose writes.' -r -f -a "manual\t''
auto\t''"
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l quota-compaction -d 'Compact the oldest history when 75% of the quota is in use, even within --auto-compaction-retention. auto means on in self-healing mode or with join seeds, unless the retention is set to 0.' -r -f -a "auto\t''
on\t''
off\t''"
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l restore-from -d 'Backup store of this cluster. If it contains a backup, quorate boot does not bootstrap an empty cluster, and --quorum-loss-policy auto restores the newest backup.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l restore-file -d 'Path outside the data directory. If a snapshot is there at the start, quorate boot restores it into an empty data directory as a new cluster, and deletes it.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l initial-backup -d 'Backup store from which quorate boot restores a new cluster instead of bootstrapping an empty one. Needs --witness.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l initial-backup-flags -d 'Comma-separated flags of quoratectl backup restore that select the backup in --initial-backup, such as --line=2. By default the newest is restored.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l restore-line -d 'Timeline of --restore-from to restore when quorate boot reports that the choice is doubtful; 0 chooses automatically.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l restore-identity-file -d 'File with the age private key for the encrypted backups in --restore-from and --initial-backup.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l value-cache-bytes -d 'Memory for caching the values of live keys; other values are read from disk. 0 means a quarter of the memory available to this process.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l witness -d 'Where quorate boot records that the cluster exists: file:PATH, kubernetes:CONFIGMAP or a discovery URL. The witness does not vote. Implied by --discovery.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l zone -d 'Name of the room or availability zone of this member. Status shows it, and warns if the quorum depends on one zone.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l metrics -d 'Whether /metrics includes histograms per gRPC method.' -r -f -a "basic\t''
extensive\t''"
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l listen-metrics-urls -d 'Additional URLs that serve only /metrics, the health endpoints and the status page.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l log-outputs -d 'Log destinations: stderr, stdout, systemd/journal or file paths; default means stderr.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l log-level -d 'Minimum level of messages to log.' -r -f -a "debug\t''
info\t''
warn\t''
error\t''
dpanic\t''
panic\t''
fatal\t''"
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l log-format -d 'Log format: one JSON object per line, or human-readable text.' -r -f -a "json\t''
console\t''"
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l log-rotation-config-json -d 'Log rotation settings as JSON: maxsize (megabytes per file), maxage (days to keep old files), maxbackups (old files to keep) and compress; 0 means no limit.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l warning-unary-request-duration -d 'Log unary requests that take longer than this, with their caller, keys and wait times; 0 disables the warning.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l corrupt-check-time -d 'Interval between corruption checks across members; 0 disables them.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l compact-hash-check-time -d 'Interval at which the leader compares the members\' compaction hashes.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l compaction-batch-limit -d 'Maximum revisions deleted in one compaction batch.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l compaction-sleep-interval -d 'Pause between compaction batches.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l watch-progress-notify-interval -d 'Interval between progress notifications for idle watches that request them.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l warning-apply-duration -d 'Log a warning if applying a batch of entries takes longer than this; 0 disables the warning.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l max-learners -d 'Maximum number of learners in the cluster.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l downgrade-check-time -d 'Interval at which the leader checks whether a downgrade is complete.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l snapshot-catchup-entries -d 'Raft log entries to keep after they are in the database, so that a slow or unreachable member can catch up. A database above 1 GiB keeps more, up to a quarter of its size.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l cert-file -d 'TLS server certificate for client connections.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l key-file -d 'Private key for --cert-file.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l client-crl-file -d 'Certificate revocation list (CRL) for client certificates.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l client-cert-allowed-hostname -d 'Allowed host names: a client certificate must have one of them as a SAN.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l trusted-ca-file -d 'CA certificates for verifying client certificates.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l peer-cert-file -d 'TLS certificate for peer connections.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l peer-key-file -d 'Private key for --peer-cert-file.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l peer-client-cert-file -d 'TLS client certificate for outgoing peer connections.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l peer-client-key-file -d 'Private key for --peer-client-cert-file.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l peer-trusted-ca-file -d 'CA certificates for verifying peer certificates.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l peer-cert-allowed-cn -d 'Allowed common names (CN): a peer certificate must have one of them.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l peer-cert-allowed-hostname -d 'Allowed host names: a peer certificate must have one of them as a SAN.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l peer-crl-file -d 'Certificate revocation list (CRL) for peer certificates.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l self-signed-cert-validity -d 'Validity of generated self-signed certificates, in years.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l cipher-suites -d 'Allowed TLS cipher suites; empty means the defaults.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l tls-min-version -d 'Minimum TLS version.' -r -f -a "TLS1.2\t''
TLS1.3\t''"
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l tls-max-version -d 'Maximum TLS version; empty means the newest supported.' -r -f -a "TLS1.2\t''
TLS1.3\t''"
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l cors -d 'Origins allowed to call the HTTP API (CORS); * allows all. By default all are allowed with authentication, and none without.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l host-whitelist -d 'Host names allowed in HTTP requests; * allows all.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l auth-token -d 'Type of auth token: simple, or jwt,sign-method=<method>,priv-key=<file>,pub-key=<file>,ttl=<duration>.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l bcrypt-cost -d 'The bcrypt cost factor for hashing passwords.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l auth-token-ttl -d 'Seconds after which an unused simple token expires; 0 means 300.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l config-file -d 'YAML or JSON configuration file' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l memory-mlock -d 'Lock the process\'s memory so that it is never swapped out.'
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l socket-reuse-port -d 'Let several processes listen on the same port (SO_REUSEPORT).'
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l enable-grpc-gateway -d 'Serve the gRPC gateway (the JSON API) under /v3/.'
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l discovery-insecure-skip-tls-verify -d 'Do not verify the discovery service\'s TLS certificate.'
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l strict-reconfig-check -d 'Reject membership changes that would cause quorum loss.'
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l pre-vote -d 'Use raft pre-vote: start an election only if it can be won.'
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l agent-exit-on-refuse -d 'Exit when quorate boot refuses to start. If false, the process keeps running and reports not ready.'
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l agent-pause -d 'Disable automatic membership changes and automatic recovery on this member.'
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l audit-log-reads -d 'Also audit reads, new watches and logins.'
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l client-cert-optional -d 'Also accept clients without a certificate despite --client-cert-auth or --trusted-ca-file. A certificate that is presented is still verified.'
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l shed-clients -d 'While this member is sick and another one serves, steer the clients that have other endpoints to those.'
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l join-without-proof -d 'Accept join requests without a password, a peer certificate or member add, even if clients need credentials. Anyone who reaches the peer port can then read every key.'
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l replica -d 'Run as a read replica: a learner that stays one and serves all requests. A voter with this flag gives up its vote once the other voters number --cluster-size.'
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l restore-from-optional -d 'Ignore --restore-from if it is an absolute path that does not exist. Without this flag an empty member waits for that directory.'
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l restore-instance-credentials -d 'Read --restore-from and --initial-backup with the credentials of this cloud instance, if the environment has none.'
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l self-healing -d 'Run in self-healing mode, like quorate boot: rejoin the cluster without an operator after the data directory was lost or corrupted.'
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l enable-log-rotation -d 'Rotate the log file when it reaches its maximum size. --log-outputs may name only one file.'
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l client-cert-auth -d 'Require a TLS client certificate from clients (mTLS).'
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l auto-tls -d 'Generate a self-signed certificate for client connections at startup.'
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l peer-client-cert-auth -d 'Require a TLS client certificate from peers (mTLS).'
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l peer-auto-tls -d 'Generate a self-signed certificate for peer connections at startup.'
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l peer-skip-client-san-verification -d 'Do not check the SANs of a peer\'s client certificate against the peer\'s address.'
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l force-new-cluster -d 'Start as a single-member cluster with the existing data. Use once, when the other members are permanently lost. quorate recover is safer.'
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l version -d 'Print the version and exit'
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -s h -l help -d 'Print help'
complete -c quorate -n "__fish_quorate_using_subcommand archive" -l data-dir -d 'The member\'s data directory. The archive is kept inside it' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand archive" -s h -l help -d 'Print help'
complete -c quorate -n "__fish_quorate_using_subcommand snapshot; and not __fish_seen_subcommand_from restore status" -s h -l help -d 'Print help'
complete -c quorate -n "__fish_quorate_using_subcommand snapshot; and not __fish_seen_subcommand_from restore status" -f -a "restore" -d 'Restore a member\'s data directory from an etcd or Quorate snapshot'
complete -c quorate -n "__fish_quorate_using_subcommand snapshot; and not __fish_seen_subcommand_from restore status" -f -a "status" -d 'Print the hash, revision, key count and size of a snapshot file'
complete -c quorate -n "__fish_quorate_using_subcommand snapshot; and __fish_seen_subcommand_from restore" -l etcd-wal-dir -d 'With member/snap/db of an etcd that ran with --wal-dir: that directory' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand snapshot; and __fish_seen_subcommand_from restore" -l data-dir -d 'Data directory to create; must be missing or empty. By default NAME.etcd' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand snapshot; and __fish_seen_subcommand_from restore" -l wal-dir -d 'Separate directory for the WAL' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand snapshot; and __fish_seen_subcommand_from restore" -l name -d 'Name of this member' -r
complete -c quorate -n "__fish_quorate_using_subcommand snapshot; and __fish_seen_subcommand_from restore" -l initial-cluster -d 'All members of the new cluster, as name=url,name=url' -r
complete -c quorate -n "__fish_quorate_using_subcommand snapshot; and __fish_seen_subcommand_from restore" -l initial-cluster-token -d 'Token that distinguishes clusters with the same initial members' -r
complete -c quorate -n "__fish_quorate_using_subcommand snapshot; and __fish_seen_subcommand_from restore" -l initial-advertise-peer-urls -d 'Peer URLs of this member' -r
complete -c quorate -n "__fish_quorate_using_subcommand snapshot; and __fish_seen_subcommand_from restore" -l skip-hash-check -d 'Ignore a wrong or missing checksum; required for a database copied from a data directory' -r
complete -c quorate -n "__fish_quorate_using_subcommand snapshot; and __fish_seen_subcommand_from restore" -l bump-revision -d 'How far to raise the revision, by default 1000000000, so that clients never see it go back; 0 keeps revisions and history, as etcdutl does; any other value requires --mark-compacted' -r
complete -c quorate -n "__fish_quorate_using_subcommand snapshot; and __fish_seen_subcommand_from restore" -l mark-compacted -d 'Mark the new revision as compacted, so that watchers resynchronize; implied without --bump-revision' -r
complete -c quorate -n "__fish_quorate_using_subcommand snapshot; and __fish_seen_subcommand_from restore" -l initial-memory-map-size -d 'Accepted for compatibility with etcdutl; has no effect' -r
complete -c quorate -n "__fish_quorate_using_subcommand snapshot; and __fish_seen_subcommand_from restore" -s h -l help -d 'Print help'
complete -c quorate -n "__fish_quorate_using_subcommand snapshot; and __fish_seen_subcommand_from status" -s w -l write-out -d 'Output format' -r -f -a "simple\t'One line, the values separated by commas'
json\t'One line of JSON'
fields\t'One line per field'
table\t'A table'"
complete -c quorate -n "__fish_quorate_using_subcommand snapshot; and __fish_seen_subcommand_from status" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c quorate -n "__fish_quorate_using_subcommand gateway; and not __fish_seen_subcommand_from start" -s h -l help -d 'Print help'
complete -c quorate -n "__fish_quorate_using_subcommand gateway; and not __fish_seen_subcommand_from start" -f -a "start" -d 'Start the gateway'
complete -c quorate -n "__fish_quorate_using_subcommand gateway; and __fish_seen_subcommand_from start" -l endpoints -d 'Client addresses of the members, separated by commas' -r
complete -c quorate -n "__fish_quorate_using_subcommand gateway; and __fish_seen_subcommand_from start" -l listen-addr -d 'Address to listen on for clients' -r
complete -c quorate -n "__fish_quorate_using_subcommand gateway; and __fish_seen_subcommand_from start" -l discovery-srv -d 'Domain whose SRV records list the members; overrides --endpoints' -r
complete -c quorate -n "__fish_quorate_using_subcommand gateway; and __fish_seen_subcommand_from start" -l discovery-srv-name -d 'Suffix of the SRV service name; used only with --discovery-srv' -r
complete -c quorate -n "__fish_quorate_using_subcommand gateway; and __fish_seen_subcommand_from start" -l insecure-discovery -d 'Accept SRV records of members without TLS; used only with --discovery-srv' -r
complete -c quorate -n "__fish_quorate_using_subcommand gateway; and __fish_seen_subcommand_from start" -l retry-delay -d 'How long to skip a failed member before retrying it' -r
complete -c quorate -n "__fish_quorate_using_subcommand gateway; and __fish_seen_subcommand_from start" -l trusted-ca-file -d 'CA certificates that verify the discovered members; used only with --discovery-srv' -r
complete -c quorate -n "__fish_quorate_using_subcommand gateway; and __fish_seen_subcommand_from start" -s h -l help -d 'Print help'
complete -c quorate -n "__fish_quorate_using_subcommand grpc-proxy; and not __fish_seen_subcommand_from start" -s h -l help -d 'Print help'
complete -c quorate -n "__fish_quorate_using_subcommand grpc-proxy; and not __fish_seen_subcommand_from start" -f -a "start" -d 'Start the proxy'
complete -c quorate -n "__fish_quorate_using_subcommand grpc-proxy; and __fish_seen_subcommand_from start" -l endpoints -d 'Client addresses of the members, separated by commas' -r
complete -c quorate -n "__fish_quorate_using_subcommand grpc-proxy; and __fish_seen_subcommand_from start" -l listen-addr -d 'Address to listen on for clients' -r
complete -c quorate -n "__fish_quorate_using_subcommand grpc-proxy; and __fish_seen_subcommand_from start" -l discovery-srv -d 'Domain whose SRV records list the members; overrides --endpoints' -r
complete -c quorate -n "__fish_quorate_using_subcommand grpc-proxy; and __fish_seen_subcommand_from start" -l discovery-srv-name -d 'Suffix of the SRV service name; used only with --discovery-srv' -r
complete -c quorate -n "__fish_quorate_using_subcommand grpc-proxy; and __fish_seen_subcommand_from start" -l insecure-discovery -d 'Accept SRV records of members without TLS; used only with --discovery-srv' -r
complete -c quorate -n "__fish_quorate_using_subcommand grpc-proxy; and __fish_seen_subcommand_from start" -l endpoints-auto-sync-interval -d 'Update the endpoints from the member list this often; 0 disables' -r
complete -c quorate -n "__fish_quorate_using_subcommand grpc-proxy; and __fish_seen_subcommand_from start" -l metrics-addr -d 'Additional http:// or https:// URL that serves only health checks and metrics' -r
complete -c quorate -n "__fish_quorate_using_subcommand grpc-proxy; and __fish_seen_subcommand_from start" -l cert -d 'Client certificate presented to the members; it never authenticates the proxy\'s clients' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand grpc-proxy; and __fish_seen_subcommand_from start" -l key -d 'Key of --cert' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand grpc-proxy; and __fish_seen_subcommand_from start" -l cacert -d 'CA certificates that verify the members' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand grpc-proxy; and __fish_seen_subcommand_from start" -l insecure-skip-tls-verify -d 'Do not verify the members\' certificates' -r
complete -c quorate -n "__fish_quorate_using_subcommand grpc-proxy; and __fish_seen_subcommand_from start" -l cert-file -d 'Server certificate; clients must then use TLS' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand grpc-proxy; and __fish_seen_subcommand_from start" -l key-file -d 'Key of --cert-file' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand grpc-proxy; and __fish_seen_subcommand_from start" -l auto-tls -d 'Serve TLS with a self-signed certificate, kept in --data-dir' -r
complete -c quorate -n "__fish_quorate_using_subcommand grpc-proxy; and __fish_seen_subcommand_from start" -l self-signed-cert-validity -d 'Validity of the --auto-tls certificate' -r
complete -c quorate -n "__fish_quorate_using_subcommand grpc-proxy; and __fish_seen_subcommand_from start" -l trusted-ca-file -d 'Require client certificates and verify them with these CA certificates' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand grpc-proxy; and __fish_seen_subcommand_from start" -l client-crl-file -d 'CRL for client certificates; needs --trusted-ca-file' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand grpc-proxy; and __fish_seen_subcommand_from start" -l listen-cipher-suites -d 'Cipher suites for clients, separated by commas' -r
complete -c quorate -n "__fish_quorate_using_subcommand grpc-proxy; and __fish_seen_subcommand_from start" -l tls-min-version -d 'Oldest TLS version for clients: TLS1.2 (the default) or TLS1.3' -r
complete -c quorate -n "__fish_quorate_using_subcommand grpc-proxy; and __fish_seen_subcommand_from start" -l tls-max-version -d 'Newest TLS version for clients: TLS1.2 or TLS1.3 (the default)' -r
complete -c quorate -n "__fish_quorate_using_subcommand grpc-proxy; and __fish_seen_subcommand_from start" -l max-send-bytes -d 'Largest request message sent to a member; 0 leaves the limit to the members' -r
complete -c quorate -n "__fish_quorate_using_subcommand grpc-proxy; and __fish_seen_subcommand_from start" -l max-recv-bytes -d 'Largest response message accepted from a member; 0 means no limit' -r
complete -c quorate -n "__fish_quorate_using_subcommand grpc-proxy; and __fish_seen_subcommand_from start" -l max-concurrent-streams -d 'Calls that one client connection may have open; 0 means no limit' -r
complete -c quorate -n "__fish_quorate_using_subcommand grpc-proxy; and __fish_seen_subcommand_from start" -l grpc-keepalive-min-time -d 'Disconnect a client that pings more often' -r
complete -c quorate -n "__fish_quorate_using_subcommand grpc-proxy; and __fish_seen_subcommand_from start" -l grpc-keepalive-interval -d 'Ping a client whose connection is idle for this long; 0 disables' -r
complete -c quorate -n "__fish_quorate_using_subcommand grpc-proxy; and __fish_seen_subcommand_from start" -l grpc-keepalive-timeout -d 'Disconnect a client that does not answer a ping in this time; 0 disables' -r
complete -c quorate -n "__fish_quorate_using_subcommand grpc-proxy; and __fish_seen_subcommand_from start" -l dial-keepalive-time -d 'Ping a member this often while calls are open, at least 10s apart; 0 disables' -r
complete -c quorate -n "__fish_quorate_using_subcommand grpc-proxy; and __fish_seen_subcommand_from start" -l dial-keepalive-timeout -d 'Close the connection to a member that does not answer a ping in this time' -r
complete -c quorate -n "__fish_quorate_using_subcommand grpc-proxy; and __fish_seen_subcommand_from start" -l permit-without-stream -d 'Ping members even while no call is open' -r
complete -c quorate -n "__fish_quorate_using_subcommand grpc-proxy; and __fish_seen_subcommand_from start" -l namespace -d 'Prefix for all keys of the clients, hidden from them' -r
complete -c quorate -n "__fish_quorate_using_subcommand grpc-proxy; and __fish_seen_subcommand_from start" -l resolver-prefix -d 'Key prefix under which the proxies of a cluster register; needs --resolver-ttl' -r
complete -c quorate -n "__fish_quorate_using_subcommand grpc-proxy; and __fish_seen_subcommand_from start" -l resolver-ttl -d 'How long a stopped proxy stays registered' -r
complete -c quorate -n "__fish_quorate_using_subcommand grpc-proxy; and __fish_seen_subcommand_from start" -l advertise-client-url -d 'This proxy\'s address in the member list that clients get; default: --listen-addr; empty lists the real members' -r
complete -c quorate -n "__fish_quorate_using_subcommand grpc-proxy; and __fish_seen_subcommand_from start" -l data-dir -d 'Directory for the --auto-tls certificate; nothing else is stored' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand grpc-proxy; and __fish_seen_subcommand_from start" -l experimental-serializable-ordering -d 'Never answer a serializable read with a lower revision than an earlier read' -r
complete -c quorate -n "__fish_quorate_using_subcommand grpc-proxy; and __fish_seen_subcommand_from start" -l experimental-leasing-prefix -d 'Accepted with a warning: keys are not cached, so linearizable reads need the cluster' -r
complete -c quorate -n "__fish_quorate_using_subcommand grpc-proxy; and __fish_seen_subcommand_from start" -l experimental-enable-grpc-logging -d 'Log each call\'s method, status and duration' -r
complete -c quorate -n "__fish_quorate_using_subcommand grpc-proxy; and __fish_seen_subcommand_from start" -l enable-pprof -d 'Accepted with a warning: there is no Go runtime to profile; use perf' -r
complete -c quorate -n "__fish_quorate_using_subcommand grpc-proxy; and __fish_seen_subcommand_from start" -l debug -d 'Log at debug level' -r
complete -c quorate -n "__fish_quorate_using_subcommand grpc-proxy; and __fish_seen_subcommand_from start" -s h -l help -d 'Print help'
