# Print an optspec for argparse to handle cmd's options that are independent of any subcommand.
function __fish_quorate_global_optspecs
    string join \n name= data-dir= wal-dir= snapshot-count= heartbeat-interval= election-timeout= listen-peer-urls= listen-client-urls= listen-client-http-urls= memory-mlock quota-backend-bytes= backend-batch-interval= backend-batch-limit= max-txn-ops= max-request-bytes= max-concurrent-streams= grpc-keepalive-min-time= grpc-keepalive-interval= grpc-keepalive-timeout= socket-reuse-port enable-grpc-gateway feature-gates= initial-advertise-peer-urls= initial-cluster= initial-cluster-state= initial-cluster-token= advertise-client-urls= discovery= discovery-token= discovery-endpoints= discovery-dial-timeout= discovery-request-timeout= discovery-insecure-skip-tls-verify discovery-cert= discovery-key= discovery-cacert= discovery-user= discovery-password= discovery-fallback= discovery-proxy= discovery-srv= discovery-srv-name= strict-reconfig-check pre-vote auto-compaction-retention= auto-compaction-mode= admin-socket= agent-dead-after= agent-exit-on-refuse agent-pause agent-time-scale= bootstrap-policy= cluster-size= join-seeds= join-seeds-file= kubernetes-service-account-dir= kubernetes-statefulset= lease-checkpoint-interval= other-peers-client-urls= quorum-loss-after= quorum-loss-policy= restore-from= self-healing value-cache-bytes= witness= metrics= listen-metrics-urls= logger= log-outputs= log-level= log-format= enable-log-rotation log-rotation-config-json= warning-unary-request-duration= corrupt-check-time= compact-hash-check-time= compaction-batch-limit= compaction-sleep-interval= watch-progress-notify-interval= warning-apply-duration= max-learners= downgrade-check-time= snapshot-catchup-entries= cert-file= key-file= client-cert-auth client-crl-file= client-cert-allowed-hostname= trusted-ca-file= auto-tls peer-cert-file= peer-key-file= peer-client-cert-auth peer-client-cert-file= peer-client-key-file= peer-trusted-ca-file= peer-cert-allowed-cn= peer-cert-allowed-hostname= peer-auto-tls peer-crl-file= peer-skip-client-san-verification self-signed-cert-validity= cipher-suites= tls-min-version= tls-max-version= cors= host-whitelist= auth-token= bcrypt-cost= auth-token-ttl= force-new-cluster config-file= version h/help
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

complete -c quorate -n "__fish_quorate_needs_command" -l name -d 'Name of this member, as it stands in --initial-cluster.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l data-dir -d 'Directory for everything this member keeps.' -r -f -a "(__fish_complete_directories)"
complete -c quorate -n "__fish_quorate_needs_command" -l wal-dir -d 'Directory for the raft log, when it should have a disk of its own; to be chosen before the first start, and not in the folder member of the data directory.' -r -f -a "(__fish_complete_directories)"
complete -c quorate -n "__fish_quorate_needs_command" -l snapshot-count -d 'Applied log entries after which the log may be shortened; 2 MiB of them do too.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l heartbeat-interval -d 'How often the leader shows that it is alive.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l election-timeout -d 'Silence of the leader after which members elect another; at least five heartbeats.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l listen-peer-urls -d 'Addresses to accept other members on: http, https, unix or unixs; one listed with http and with https takes both.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l listen-client-urls -d 'Addresses to accept clients on, gRPC and HTTP alike: http, https, unix or unixs; one listed with http and with https takes both.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l listen-client-http-urls -d 'Addresses for HTTP requests alone; then the client addresses speak only gRPC.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l quota-backend-bytes -d 'Bytes in use beyond which writes are refused; 0 means 2 GiB, negative no quota.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l backend-batch-interval -d 'Longest time rows wait to be committed to the database; 0 means 100ms.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l backend-batch-limit -d 'Rows after which they are committed without waiting; 0 means 10000.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l max-txn-ops -d 'Operations one transaction may have, nested ones included.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l max-request-bytes -d 'Size of the largest request accepted.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l max-concurrent-streams -d 'Requests and streams one client connection may have open at a time.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l grpc-keepalive-min-time -d 'A client that pings more often than this is disconnected.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l grpc-keepalive-interval -d 'Idle time after which the member pings a client; 0 means never.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l grpc-keepalive-timeout -d 'How long a pinged client has to answer; 0 means for ever.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l feature-gates -d 'Features to switch on or off, as Name=true,Other=false.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l initial-advertise-peer-urls -d 'Addresses the other members reach this one at.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l initial-cluster -d 'The founding members, as name=url,name=url; read only while the data directory is empty.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l initial-cluster-state -d 'Whether an empty data directory founds a cluster or joins one.' -r -f -a "new\t''
existing\t''"
complete -c quorate -n "__fish_quorate_needs_command" -l initial-cluster-token -d 'Keeps clusters apart that were founded with the same addresses.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l advertise-client-urls -d 'Addresses clients are told to use; required with --listen-client-urls.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l discovery -d 'Token of a discovery service, as a URL, by which the founding members find one another.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l discovery-token -d 'Names this cluster at the discovery service.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l discovery-endpoints -d 'Addresses of a cluster that serves as discovery service.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l discovery-dial-timeout -d 'Time limit for connecting to the discovery service.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l discovery-request-timeout -d 'Time limit of one request to the discovery service.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l discovery-cert -d 'Certificate shown to the discovery service.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l discovery-key -d 'Key of the certificate shown to the discovery service.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l discovery-cacert -d 'Authorities that may vouch for the discovery service.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l discovery-user -d 'User, or user:password, at the discovery service.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l discovery-password -d 'Password at the discovery service.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l discovery-fallback -d 'What to do when the cluster of --discovery is complete without this member.' -r -f -a "exit\t''
proxy\t''"
complete -c quorate -n "__fish_quorate_needs_command" -l discovery-proxy -d 'HTTP proxy on the way to the discovery service.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l discovery-srv -d 'Domain whose SRV records list the founding members.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l discovery-srv-name -d 'Suffix of the SRV service name to ask for.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l auto-compaction-retention -d 'How much history to keep: hours or a duration, or a number of revisions; 0 keeps all.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l auto-compaction-mode -d 'Whether --auto-compaction-retention is a time or a number of revisions.' -r -f -a "periodic\t''
revision\t''"
complete -c quorate -n "__fish_quorate_needs_command" -l admin-socket -d 'Path of the unix socket that quorate admin talks to, for root and this process\'s user alone; empty means none.' -r -F
complete -c quorate -n "__fish_quorate_needs_command" -l agent-dead-after -d 'Silence after which the place of a member may go to a newcomer; at least 1m.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l agent-time-scale -d 'Factor on the timers of the membership controller, for tests.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l bootstrap-policy -d 'Who must have said that it has no data before an empty data directory founds a cluster: every initial member, or, as in etcd, whoever answers. With majority, losing most disks at once makes a second, empty cluster. With a witness, quorate boot needs it and a majority; force replaces the cluster that it knows, once.' -r -f -a "unanimous\t''
majority\t''
witness\t''
force\t''
never\t''"
complete -c quorate -n "__fish_quorate_needs_command" -l cluster-size -d 'Members that the cluster is to have; 0 means what the StatefulSet or the discovery token says, if there is one.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l join-seeds -d 'Peer URLs to ask for membership; with them an empty data directory joins by itself when --initial-cluster-state is existing.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l join-seeds-file -d 'File with more of --join-seeds, one per line, read again before every attempt.' -r -F
complete -c quorate -n "__fish_quorate_needs_command" -l kubernetes-service-account-dir -d 'Directory with the token, authority and namespace of the pod.' -r -f -a "(__fish_complete_directories)"
complete -c quorate -n "__fish_quorate_needs_command" -l kubernetes-statefulset -d 'StatefulSet of this pod, from which quorate boot takes names and size of the cluster.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l lease-checkpoint-interval -d 'How late elections and restarts may make a lease expire; at least 1s.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l other-peers-client-urls -d 'Client URLs of other members, at which quorate boot looks for the cluster.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l quorum-loss-after -d 'How long a majority must have been without its data before the policy auto acts.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l quorum-loss-policy -d 'What quorate boot does when most disks are lost: wait for quorate recover, or go on from the best copy that is left, which may lose writes.' -r -f -a "manual\t''
auto\t''"
complete -c quorate -n "__fish_quorate_needs_command" -l restore-from -d 'Store of this cluster\'s backups. While it has any, quorate boot founds no empty cluster; the policy auto restores the newest.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l value-cache-bytes -d 'Memory for values of live keys, the rest is read from disk; 0 means a quarter of the memory this process may use.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l witness -d 'Where quorate boot records that the cluster exists: file:PATH, kubernetes:CONFIGMAP or the URL of a discovery token. --discovery implies it.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l metrics -d 'Whether /metrics includes histograms per gRPC method.' -r -f -a "basic\t''
extensive\t''"
complete -c quorate -n "__fish_quorate_needs_command" -l listen-metrics-urls -d 'More addresses that serve /metrics and the health checks, and nothing else.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l logger -d 'Accepted for compatibility: log lines have the layout of etcd\'s zap logger.' -r -f -a "zap\t''"
complete -c quorate -n "__fish_quorate_needs_command" -l log-outputs -d 'Where log lines go: stderr, stdout, systemd/journal or file paths; default means stderr.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l log-level -d 'The least important lines to log.' -r -f -a "debug\t''
info\t''
warn\t''
error\t''
dpanic\t''
panic\t''
fatal\t''"
complete -c quorate -n "__fish_quorate_needs_command" -l log-format -d 'One JSON object per line, or text for people.' -r -f -a "json\t''
console\t''"
complete -c quorate -n "__fish_quorate_needs_command" -l log-rotation-config-json -d 'When a log file is full (maxsize, megabytes), how long (maxage, days) and how many (maxbackups) old ones stay, and whether they are compressed; 0 means no limit.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l warning-unary-request-duration -d 'A request that takes longer is logged, with what it waited for; 0 means never.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l corrupt-check-time -d 'How often members compare their data; 0 means never.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l compact-hash-check-time -d 'How often the leader compares hashes taken at compactions.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l compaction-batch-limit -d 'Revisions removed in one step of a compaction.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l compaction-sleep-interval -d 'Pause between two steps of a compaction.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l watch-progress-notify-interval -d 'How often an idle watch that asked for it is told the revision.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l warning-apply-duration -d 'Applying a batch of commands for longer is logged as slow; 0 means never.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l max-learners -d 'Members without a vote the cluster may have at a time.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l downgrade-check-time -d 'How often the leader looks whether a downgrade is complete.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l snapshot-catchup-entries -d 'Log entries kept beyond those the database holds, while a member lags or is away.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l cert-file -d 'Certificate shown to clients.' -r -F
complete -c quorate -n "__fish_quorate_needs_command" -l key-file -d 'Key of the certificate shown to clients.' -r -F
complete -c quorate -n "__fish_quorate_needs_command" -l client-crl-file -d 'Client certificates that were revoked.' -r -F
complete -c quorate -n "__fish_quorate_needs_command" -l client-cert-allowed-hostname -d 'Names a client certificate must carry one of.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l trusted-ca-file -d 'Authorities that may vouch for clients.' -r -F
complete -c quorate -n "__fish_quorate_needs_command" -l peer-cert-file -d 'Certificate shown to other members.' -r -F
complete -c quorate -n "__fish_quorate_needs_command" -l peer-key-file -d 'Key of the certificate shown to other members.' -r -F
complete -c quorate -n "__fish_quorate_needs_command" -l peer-client-cert-file -d 'Certificate shown when connecting to other members.' -r -F
complete -c quorate -n "__fish_quorate_needs_command" -l peer-client-key-file -d 'Key of --peer-client-cert-file.' -r -F
complete -c quorate -n "__fish_quorate_needs_command" -l peer-trusted-ca-file -d 'Authorities that may vouch for other members.' -r -F
complete -c quorate -n "__fish_quorate_needs_command" -l peer-cert-allowed-cn -d 'Common names a peer certificate must carry one of.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l peer-cert-allowed-hostname -d 'Host names a peer certificate must carry one of.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l peer-crl-file -d 'Peer certificates that were revoked.' -r -F
complete -c quorate -n "__fish_quorate_needs_command" -l self-signed-cert-validity -d 'Years a certificate made at the start is valid.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l cipher-suites -d 'Cipher suites to allow; empty means the usual ones.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l tls-min-version -d 'Oldest TLS version to speak.' -r -f -a "TLS1.2\t''
TLS1.3\t''"
complete -c quorate -n "__fish_quorate_needs_command" -l tls-max-version -d 'Newest TLS version to speak; empty means the newest there is.' -r -f -a "TLS1.2\t''
TLS1.3\t''"
complete -c quorate -n "__fish_quorate_needs_command" -l cors -d 'Web origins that may call the HTTP API; * means all.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l host-whitelist -d 'Host names HTTP requests may be addressed to; * means all.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l auth-token -d 'Tokens handed out at login: simple, or jwt,sign-method=<method>,priv-key=<file>,pub-key=<file>,ttl=<duration>.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l bcrypt-cost -d 'How expensive it is to check a password.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l auth-token-ttl -d 'Seconds an unused simple token lives; 0 means 300.' -r -f
complete -c quorate -n "__fish_quorate_needs_command" -l config-file -d 'YAML or JSON file with the settings' -r -F
complete -c quorate -n "__fish_quorate_needs_command" -l memory-mlock -d 'Keep all of the member\'s memory from being swapped out.'
complete -c quorate -n "__fish_quorate_needs_command" -l socket-reuse-port -d 'Let several processes listen on one port (SO_REUSEPORT).'
complete -c quorate -n "__fish_quorate_needs_command" -l enable-grpc-gateway -d 'Serve the JSON form of the API under /v3/.'
complete -c quorate -n "__fish_quorate_needs_command" -l discovery-insecure-skip-tls-verify -d 'Accept any certificate of the discovery service.'
complete -c quorate -n "__fish_quorate_needs_command" -l strict-reconfig-check -d 'Refuse membership changes that would cost the cluster its quorum.'
complete -c quorate -n "__fish_quorate_needs_command" -l pre-vote -d 'Ask whether an election could be won before starting one.'
complete -c quorate -n "__fish_quorate_needs_command" -l agent-exit-on-refuse -d 'End quorate boot when it refuses to start; with false it stays up, not ready.'
complete -c quorate -n "__fish_quorate_needs_command" -l agent-pause -d 'Keep this member from changing the membership or recovering by itself.'
complete -c quorate -n "__fish_quorate_needs_command" -l self-healing -d 'Run as quorate boot does: rejoin the cluster without an operator after the data directory was lost or corrupted.'
complete -c quorate -n "__fish_quorate_needs_command" -l enable-log-rotation -d 'Put the log file aside when it is full; needs exactly one file among --log-outputs.'
complete -c quorate -n "__fish_quorate_needs_command" -l client-cert-auth -d 'Require a certificate from clients.'
complete -c quorate -n "__fish_quorate_needs_command" -l auto-tls -d 'Make a certificate for clients at the start.'
complete -c quorate -n "__fish_quorate_needs_command" -l peer-client-cert-auth -d 'Require a certificate from other members.'
complete -c quorate -n "__fish_quorate_needs_command" -l peer-auto-tls -d 'Make a certificate for peers at the start.'
complete -c quorate -n "__fish_quorate_needs_command" -l peer-skip-client-san-verification -d 'Do not compare the names in a peer certificate with its address.'
complete -c quorate -n "__fish_quorate_needs_command" -l force-new-cluster -d 'Start as the only member of the cluster, with all data: for once, when the others are lost for good. quorate recover is the safer way.'
complete -c quorate -n "__fish_quorate_needs_command" -l version -d 'Print the version and stop'
complete -c quorate -n "__fish_quorate_needs_command" -s h -l help -d 'Print help'
complete -c quorate -n "__fish_quorate_needs_command" -f -a "boot" -d 'Run a member that operates itself'
complete -c quorate -n "__fish_quorate_needs_command" -f -a "check" -d 'Read and check the settings and start nothing'
complete -c quorate -n "__fish_quorate_needs_command" -f -a "admin" -d 'Asks a running member over its admin socket, and has it do things.'
complete -c quorate -n "__fish_quorate_needs_command" -f -a "recover" -d 'Makes a stopped member the only one of its cluster when a majority is lost for good.'
complete -c quorate -n "__fish_quorate_needs_command" -f -a "discovery" -d 'Run a member that helps the founders of other clusters find one another'
complete -c quorate -n "__fish_quorate_needs_command" -f -a "snapshot" -d 'Makes a data directory out of a backup, and tells what is in one.'
complete -c quorate -n "__fish_quorate_needs_command" -f -a "gateway" -d 'Forwards TCP connections to the members of a cluster.'
complete -c quorate -n "__fish_quorate_needs_command" -f -a "grpc-proxy" -d 'Passes calls on to the members of a cluster; the same watches and reads are made once.'
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l name -d 'Name of this member, as it stands in --initial-cluster.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l data-dir -d 'Directory for everything this member keeps.' -r -f -a "(__fish_complete_directories)"
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l wal-dir -d 'Directory for the raft log, when it should have a disk of its own; to be chosen before the first start, and not in the folder member of the data directory.' -r -f -a "(__fish_complete_directories)"
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l snapshot-count -d 'Applied log entries after which the log may be shortened; 2 MiB of them do too.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l heartbeat-interval -d 'How often the leader shows that it is alive.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l election-timeout -d 'Silence of the leader after which members elect another; at least five heartbeats.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l listen-peer-urls -d 'Addresses to accept other members on: http, https, unix or unixs; one listed with http and with https takes both.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l listen-client-urls -d 'Addresses to accept clients on, gRPC and HTTP alike: http, https, unix or unixs; one listed with http and with https takes both.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l listen-client-http-urls -d 'Addresses for HTTP requests alone; then the client addresses speak only gRPC.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l quota-backend-bytes -d 'Bytes in use beyond which writes are refused; 0 means 2 GiB, negative no quota.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l backend-batch-interval -d 'Longest time rows wait to be committed to the database; 0 means 100ms.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l backend-batch-limit -d 'Rows after which they are committed without waiting; 0 means 10000.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l max-txn-ops -d 'Operations one transaction may have, nested ones included.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l max-request-bytes -d 'Size of the largest request accepted.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l max-concurrent-streams -d 'Requests and streams one client connection may have open at a time.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l grpc-keepalive-min-time -d 'A client that pings more often than this is disconnected.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l grpc-keepalive-interval -d 'Idle time after which the member pings a client; 0 means never.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l grpc-keepalive-timeout -d 'How long a pinged client has to answer; 0 means for ever.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l feature-gates -d 'Features to switch on or off, as Name=true,Other=false.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l initial-advertise-peer-urls -d 'Addresses the other members reach this one at.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l initial-cluster -d 'The founding members, as name=url,name=url; read only while the data directory is empty.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l initial-cluster-state -d 'Whether an empty data directory founds a cluster or joins one.' -r -f -a "new\t''
existing\t''"
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l initial-cluster-token -d 'Keeps clusters apart that were founded with the same addresses.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l advertise-client-urls -d 'Addresses clients are told to use; required with --listen-client-urls.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l discovery -d 'Token of a discovery service, as a URL, by which the founding members find one another.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l discovery-token -d 'Names this cluster at the discovery service.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l discovery-endpoints -d 'Addresses of a cluster that serves as discovery service.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l discovery-dial-timeout -d 'Time limit for connecting to the discovery service.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l discovery-request-timeout -d 'Time limit of one request to the discovery service.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l discovery-cert -d 'Certificate shown to the discovery service.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l discovery-key -d 'Key of the certificate shown to the discovery service.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l discovery-cacert -d 'Authorities that may vouch for the discovery service.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l discovery-user -d 'User, or user:password, at the discovery service.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l discovery-password -d 'Password at the discovery service.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l discovery-fallback -d 'What to do when the cluster of --discovery is complete without this member.' -r -f -a "exit\t''
proxy\t''"
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l discovery-proxy -d 'HTTP proxy on the way to the discovery service.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l discovery-srv -d 'Domain whose SRV records list the founding members.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l discovery-srv-name -d 'Suffix of the SRV service name to ask for.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l auto-compaction-retention -d 'How much history to keep: hours or a duration, or a number of revisions; 0 keeps all.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l auto-compaction-mode -d 'Whether --auto-compaction-retention is a time or a number of revisions.' -r -f -a "periodic\t''
revision\t''"
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l admin-socket -d 'Path of the unix socket that quorate admin talks to, for root and this process\'s user alone; empty means none.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l agent-dead-after -d 'Silence after which the place of a member may go to a newcomer; at least 1m.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l agent-time-scale -d 'Factor on the timers of the membership controller, for tests.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l bootstrap-policy -d 'Who must have said that it has no data before an empty data directory founds a cluster: every initial member, or, as in etcd, whoever answers. With majority, losing most disks at once makes a second, empty cluster. With a witness, quorate boot needs it and a majority; force replaces the cluster that it knows, once.' -r -f -a "unanimous\t''
majority\t''
witness\t''
force\t''
never\t''"
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l cluster-size -d 'Members that the cluster is to have; 0 means what the StatefulSet or the discovery token says, if there is one.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l join-seeds -d 'Peer URLs to ask for membership; with them an empty data directory joins by itself when --initial-cluster-state is existing.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l join-seeds-file -d 'File with more of --join-seeds, one per line, read again before every attempt.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l kubernetes-service-account-dir -d 'Directory with the token, authority and namespace of the pod.' -r -f -a "(__fish_complete_directories)"
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l kubernetes-statefulset -d 'StatefulSet of this pod, from which quorate boot takes names and size of the cluster.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l lease-checkpoint-interval -d 'How late elections and restarts may make a lease expire; at least 1s.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l other-peers-client-urls -d 'Client URLs of other members, at which quorate boot looks for the cluster.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l quorum-loss-after -d 'How long a majority must have been without its data before the policy auto acts.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l quorum-loss-policy -d 'What quorate boot does when most disks are lost: wait for quorate recover, or go on from the best copy that is left, which may lose writes.' -r -f -a "manual\t''
auto\t''"
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l restore-from -d 'Store of this cluster\'s backups. While it has any, quorate boot founds no empty cluster; the policy auto restores the newest.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l value-cache-bytes -d 'Memory for values of live keys, the rest is read from disk; 0 means a quarter of the memory this process may use.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l witness -d 'Where quorate boot records that the cluster exists: file:PATH, kubernetes:CONFIGMAP or the URL of a discovery token. --discovery implies it.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l metrics -d 'Whether /metrics includes histograms per gRPC method.' -r -f -a "basic\t''
extensive\t''"
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l listen-metrics-urls -d 'More addresses that serve /metrics and the health checks, and nothing else.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l logger -d 'Accepted for compatibility: log lines have the layout of etcd\'s zap logger.' -r -f -a "zap\t''"
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l log-outputs -d 'Where log lines go: stderr, stdout, systemd/journal or file paths; default means stderr.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l log-level -d 'The least important lines to log.' -r -f -a "debug\t''
info\t''
warn\t''
error\t''
dpanic\t''
panic\t''
fatal\t''"
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l log-format -d 'One JSON object per line, or text for people.' -r -f -a "json\t''
console\t''"
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l log-rotation-config-json -d 'When a log file is full (maxsize, megabytes), how long (maxage, days) and how many (maxbackups) old ones stay, and whether they are compressed; 0 means no limit.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l warning-unary-request-duration -d 'A request that takes longer is logged, with what it waited for; 0 means never.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l corrupt-check-time -d 'How often members compare their data; 0 means never.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l compact-hash-check-time -d 'How often the leader compares hashes taken at compactions.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l compaction-batch-limit -d 'Revisions removed in one step of a compaction.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l compaction-sleep-interval -d 'Pause between two steps of a compaction.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l watch-progress-notify-interval -d 'How often an idle watch that asked for it is told the revision.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l warning-apply-duration -d 'Applying a batch of commands for longer is logged as slow; 0 means never.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l max-learners -d 'Members without a vote the cluster may have at a time.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l downgrade-check-time -d 'How often the leader looks whether a downgrade is complete.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l snapshot-catchup-entries -d 'Log entries kept beyond those the database holds, while a member lags or is away.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l cert-file -d 'Certificate shown to clients.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l key-file -d 'Key of the certificate shown to clients.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l client-crl-file -d 'Client certificates that were revoked.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l client-cert-allowed-hostname -d 'Names a client certificate must carry one of.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l trusted-ca-file -d 'Authorities that may vouch for clients.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l peer-cert-file -d 'Certificate shown to other members.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l peer-key-file -d 'Key of the certificate shown to other members.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l peer-client-cert-file -d 'Certificate shown when connecting to other members.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l peer-client-key-file -d 'Key of --peer-client-cert-file.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l peer-trusted-ca-file -d 'Authorities that may vouch for other members.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l peer-cert-allowed-cn -d 'Common names a peer certificate must carry one of.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l peer-cert-allowed-hostname -d 'Host names a peer certificate must carry one of.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l peer-crl-file -d 'Peer certificates that were revoked.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l self-signed-cert-validity -d 'Years a certificate made at the start is valid.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l cipher-suites -d 'Cipher suites to allow; empty means the usual ones.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l tls-min-version -d 'Oldest TLS version to speak.' -r -f -a "TLS1.2\t''
TLS1.3\t''"
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l tls-max-version -d 'Newest TLS version to speak; empty means the newest there is.' -r -f -a "TLS1.2\t''
TLS1.3\t''"
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l cors -d 'Web origins that may call the HTTP API; * means all.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l host-whitelist -d 'Host names HTTP requests may be addressed to; * means all.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l auth-token -d 'Tokens handed out at login: simple, or jwt,sign-method=<method>,priv-key=<file>,pub-key=<file>,ttl=<duration>.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l bcrypt-cost -d 'How expensive it is to check a password.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l auth-token-ttl -d 'Seconds an unused simple token lives; 0 means 300.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l config-file -d 'YAML or JSON file with the settings' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l memory-mlock -d 'Keep all of the member\'s memory from being swapped out.'
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l socket-reuse-port -d 'Let several processes listen on one port (SO_REUSEPORT).'
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l enable-grpc-gateway -d 'Serve the JSON form of the API under /v3/.'
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l discovery-insecure-skip-tls-verify -d 'Accept any certificate of the discovery service.'
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l strict-reconfig-check -d 'Refuse membership changes that would cost the cluster its quorum.'
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l pre-vote -d 'Ask whether an election could be won before starting one.'
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l agent-exit-on-refuse -d 'End quorate boot when it refuses to start; with false it stays up, not ready.'
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l agent-pause -d 'Keep this member from changing the membership or recovering by itself.'
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l self-healing -d 'Run as quorate boot does: rejoin the cluster without an operator after the data directory was lost or corrupted.'
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l enable-log-rotation -d 'Put the log file aside when it is full; needs exactly one file among --log-outputs.'
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l client-cert-auth -d 'Require a certificate from clients.'
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l auto-tls -d 'Make a certificate for clients at the start.'
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l peer-client-cert-auth -d 'Require a certificate from other members.'
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l peer-auto-tls -d 'Make a certificate for peers at the start.'
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l peer-skip-client-san-verification -d 'Do not compare the names in a peer certificate with its address.'
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l force-new-cluster -d 'Start as the only member of the cluster, with all data: for once, when the others are lost for good. quorate recover is the safer way.'
complete -c quorate -n "__fish_quorate_using_subcommand boot" -l version -d 'Print the version and stop'
complete -c quorate -n "__fish_quorate_using_subcommand boot" -s h -l help -d 'Print help'
complete -c quorate -n "__fish_quorate_using_subcommand check" -l name -d 'Name of this member, as it stands in --initial-cluster.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l data-dir -d 'Directory for everything this member keeps.' -r -f -a "(__fish_complete_directories)"
complete -c quorate -n "__fish_quorate_using_subcommand check" -l wal-dir -d 'Directory for the raft log, when it should have a disk of its own; to be chosen before the first start, and not in the folder member of the data directory.' -r -f -a "(__fish_complete_directories)"
complete -c quorate -n "__fish_quorate_using_subcommand check" -l snapshot-count -d 'Applied log entries after which the log may be shortened; 2 MiB of them do too.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l heartbeat-interval -d 'How often the leader shows that it is alive.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l election-timeout -d 'Silence of the leader after which members elect another; at least five heartbeats.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l listen-peer-urls -d 'Addresses to accept other members on: http, https, unix or unixs; one listed with http and with https takes both.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l listen-client-urls -d 'Addresses to accept clients on, gRPC and HTTP alike: http, https, unix or unixs; one listed with http and with https takes both.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l listen-client-http-urls -d 'Addresses for HTTP requests alone; then the client addresses speak only gRPC.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l quota-backend-bytes -d 'Bytes in use beyond which writes are refused; 0 means 2 GiB, negative no quota.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l backend-batch-interval -d 'Longest time rows wait to be committed to the database; 0 means 100ms.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l backend-batch-limit -d 'Rows after which they are committed without waiting; 0 means 10000.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l max-txn-ops -d 'Operations one transaction may have, nested ones included.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l max-request-bytes -d 'Size of the largest request accepted.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l max-concurrent-streams -d 'Requests and streams one client connection may have open at a time.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l grpc-keepalive-min-time -d 'A client that pings more often than this is disconnected.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l grpc-keepalive-interval -d 'Idle time after which the member pings a client; 0 means never.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l grpc-keepalive-timeout -d 'How long a pinged client has to answer; 0 means for ever.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l feature-gates -d 'Features to switch on or off, as Name=true,Other=false.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l initial-advertise-peer-urls -d 'Addresses the other members reach this one at.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l initial-cluster -d 'The founding members, as name=url,name=url; read only while the data directory is empty.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l initial-cluster-state -d 'Whether an empty data directory founds a cluster or joins one.' -r -f -a "new\t''
existing\t''"
complete -c quorate -n "__fish_quorate_using_subcommand check" -l initial-cluster-token -d 'Keeps clusters apart that were founded with the same addresses.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l advertise-client-urls -d 'Addresses clients are told to use; required with --listen-client-urls.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l discovery -d 'Token of a discovery service, as a URL, by which the founding members find one another.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l discovery-token -d 'Names this cluster at the discovery service.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l discovery-endpoints -d 'Addresses of a cluster that serves as discovery service.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l discovery-dial-timeout -d 'Time limit for connecting to the discovery service.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l discovery-request-timeout -d 'Time limit of one request to the discovery service.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l discovery-cert -d 'Certificate shown to the discovery service.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l discovery-key -d 'Key of the certificate shown to the discovery service.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l discovery-cacert -d 'Authorities that may vouch for the discovery service.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l discovery-user -d 'User, or user:password, at the discovery service.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l discovery-password -d 'Password at the discovery service.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l discovery-fallback -d 'What to do when the cluster of --discovery is complete without this member.' -r -f -a "exit\t''
proxy\t''"
complete -c quorate -n "__fish_quorate_using_subcommand check" -l discovery-proxy -d 'HTTP proxy on the way to the discovery service.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l discovery-srv -d 'Domain whose SRV records list the founding members.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l discovery-srv-name -d 'Suffix of the SRV service name to ask for.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l auto-compaction-retention -d 'How much history to keep: hours or a duration, or a number of revisions; 0 keeps all.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l auto-compaction-mode -d 'Whether --auto-compaction-retention is a time or a number of revisions.' -r -f -a "periodic\t''
revision\t''"
complete -c quorate -n "__fish_quorate_using_subcommand check" -l admin-socket -d 'Path of the unix socket that quorate admin talks to, for root and this process\'s user alone; empty means none.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand check" -l agent-dead-after -d 'Silence after which the place of a member may go to a newcomer; at least 1m.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l agent-time-scale -d 'Factor on the timers of the membership controller, for tests.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l bootstrap-policy -d 'Who must have said that it has no data before an empty data directory founds a cluster: every initial member, or, as in etcd, whoever answers. With majority, losing most disks at once makes a second, empty cluster. With a witness, quorate boot needs it and a majority; force replaces the cluster that it knows, once.' -r -f -a "unanimous\t''
majority\t''
witness\t''
force\t''
never\t''"
complete -c quorate -n "__fish_quorate_using_subcommand check" -l cluster-size -d 'Members that the cluster is to have; 0 means what the StatefulSet or the discovery token says, if there is one.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l join-seeds -d 'Peer URLs to ask for membership; with them an empty data directory joins by itself when --initial-cluster-state is existing.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l join-seeds-file -d 'File with more of --join-seeds, one per line, read again before every attempt.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand check" -l kubernetes-service-account-dir -d 'Directory with the token, authority and namespace of the pod.' -r -f -a "(__fish_complete_directories)"
complete -c quorate -n "__fish_quorate_using_subcommand check" -l kubernetes-statefulset -d 'StatefulSet of this pod, from which quorate boot takes names and size of the cluster.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l lease-checkpoint-interval -d 'How late elections and restarts may make a lease expire; at least 1s.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l other-peers-client-urls -d 'Client URLs of other members, at which quorate boot looks for the cluster.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l quorum-loss-after -d 'How long a majority must have been without its data before the policy auto acts.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l quorum-loss-policy -d 'What quorate boot does when most disks are lost: wait for quorate recover, or go on from the best copy that is left, which may lose writes.' -r -f -a "manual\t''
auto\t''"
complete -c quorate -n "__fish_quorate_using_subcommand check" -l restore-from -d 'Store of this cluster\'s backups. While it has any, quorate boot founds no empty cluster; the policy auto restores the newest.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l value-cache-bytes -d 'Memory for values of live keys, the rest is read from disk; 0 means a quarter of the memory this process may use.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l witness -d 'Where quorate boot records that the cluster exists: file:PATH, kubernetes:CONFIGMAP or the URL of a discovery token. --discovery implies it.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l metrics -d 'Whether /metrics includes histograms per gRPC method.' -r -f -a "basic\t''
extensive\t''"
complete -c quorate -n "__fish_quorate_using_subcommand check" -l listen-metrics-urls -d 'More addresses that serve /metrics and the health checks, and nothing else.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l logger -d 'Accepted for compatibility: log lines have the layout of etcd\'s zap logger.' -r -f -a "zap\t''"
complete -c quorate -n "__fish_quorate_using_subcommand check" -l log-outputs -d 'Where log lines go: stderr, stdout, systemd/journal or file paths; default means stderr.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l log-level -d 'The least important lines to log.' -r -f -a "debug\t''
info\t''
warn\t''
error\t''
dpanic\t''
panic\t''
fatal\t''"
complete -c quorate -n "__fish_quorate_using_subcommand check" -l log-format -d 'One JSON object per line, or text for people.' -r -f -a "json\t''
console\t''"
complete -c quorate -n "__fish_quorate_using_subcommand check" -l log-rotation-config-json -d 'When a log file is full (maxsize, megabytes), how long (maxage, days) and how many (maxbackups) old ones stay, and whether they are compressed; 0 means no limit.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l warning-unary-request-duration -d 'A request that takes longer is logged, with what it waited for; 0 means never.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l corrupt-check-time -d 'How often members compare their data; 0 means never.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l compact-hash-check-time -d 'How often the leader compares hashes taken at compactions.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l compaction-batch-limit -d 'Revisions removed in one step of a compaction.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l compaction-sleep-interval -d 'Pause between two steps of a compaction.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l watch-progress-notify-interval -d 'How often an idle watch that asked for it is told the revision.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l warning-apply-duration -d 'Applying a batch of commands for longer is logged as slow; 0 means never.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l max-learners -d 'Members without a vote the cluster may have at a time.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l downgrade-check-time -d 'How often the leader looks whether a downgrade is complete.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l snapshot-catchup-entries -d 'Log entries kept beyond those the database holds, while a member lags or is away.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l cert-file -d 'Certificate shown to clients.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand check" -l key-file -d 'Key of the certificate shown to clients.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand check" -l client-crl-file -d 'Client certificates that were revoked.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand check" -l client-cert-allowed-hostname -d 'Names a client certificate must carry one of.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l trusted-ca-file -d 'Authorities that may vouch for clients.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand check" -l peer-cert-file -d 'Certificate shown to other members.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand check" -l peer-key-file -d 'Key of the certificate shown to other members.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand check" -l peer-client-cert-file -d 'Certificate shown when connecting to other members.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand check" -l peer-client-key-file -d 'Key of --peer-client-cert-file.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand check" -l peer-trusted-ca-file -d 'Authorities that may vouch for other members.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand check" -l peer-cert-allowed-cn -d 'Common names a peer certificate must carry one of.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l peer-cert-allowed-hostname -d 'Host names a peer certificate must carry one of.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l peer-crl-file -d 'Peer certificates that were revoked.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand check" -l self-signed-cert-validity -d 'Years a certificate made at the start is valid.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l cipher-suites -d 'Cipher suites to allow; empty means the usual ones.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l tls-min-version -d 'Oldest TLS version to speak.' -r -f -a "TLS1.2\t''
TLS1.3\t''"
complete -c quorate -n "__fish_quorate_using_subcommand check" -l tls-max-version -d 'Newest TLS version to speak; empty means the newest there is.' -r -f -a "TLS1.2\t''
TLS1.3\t''"
complete -c quorate -n "__fish_quorate_using_subcommand check" -l cors -d 'Web origins that may call the HTTP API; * means all.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l host-whitelist -d 'Host names HTTP requests may be addressed to; * means all.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l auth-token -d 'Tokens handed out at login: simple, or jwt,sign-method=<method>,priv-key=<file>,pub-key=<file>,ttl=<duration>.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l bcrypt-cost -d 'How expensive it is to check a password.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l auth-token-ttl -d 'Seconds an unused simple token lives; 0 means 300.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand check" -l config-file -d 'YAML or JSON file with the settings' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand check" -l memory-mlock -d 'Keep all of the member\'s memory from being swapped out.'
complete -c quorate -n "__fish_quorate_using_subcommand check" -l socket-reuse-port -d 'Let several processes listen on one port (SO_REUSEPORT).'
complete -c quorate -n "__fish_quorate_using_subcommand check" -l enable-grpc-gateway -d 'Serve the JSON form of the API under /v3/.'
complete -c quorate -n "__fish_quorate_using_subcommand check" -l discovery-insecure-skip-tls-verify -d 'Accept any certificate of the discovery service.'
complete -c quorate -n "__fish_quorate_using_subcommand check" -l strict-reconfig-check -d 'Refuse membership changes that would cost the cluster its quorum.'
complete -c quorate -n "__fish_quorate_using_subcommand check" -l pre-vote -d 'Ask whether an election could be won before starting one.'
complete -c quorate -n "__fish_quorate_using_subcommand check" -l agent-exit-on-refuse -d 'End quorate boot when it refuses to start; with false it stays up, not ready.'
complete -c quorate -n "__fish_quorate_using_subcommand check" -l agent-pause -d 'Keep this member from changing the membership or recovering by itself.'
complete -c quorate -n "__fish_quorate_using_subcommand check" -l self-healing -d 'Run as quorate boot does: rejoin the cluster without an operator after the data directory was lost or corrupted.'
complete -c quorate -n "__fish_quorate_using_subcommand check" -l enable-log-rotation -d 'Put the log file aside when it is full; needs exactly one file among --log-outputs.'
complete -c quorate -n "__fish_quorate_using_subcommand check" -l client-cert-auth -d 'Require a certificate from clients.'
complete -c quorate -n "__fish_quorate_using_subcommand check" -l auto-tls -d 'Make a certificate for clients at the start.'
complete -c quorate -n "__fish_quorate_using_subcommand check" -l peer-client-cert-auth -d 'Require a certificate from other members.'
complete -c quorate -n "__fish_quorate_using_subcommand check" -l peer-auto-tls -d 'Make a certificate for peers at the start.'
complete -c quorate -n "__fish_quorate_using_subcommand check" -l peer-skip-client-san-verification -d 'Do not compare the names in a peer certificate with its address.'
complete -c quorate -n "__fish_quorate_using_subcommand check" -l force-new-cluster -d 'Start as the only member of the cluster, with all data: for once, when the others are lost for good. quorate recover is the safer way.'
complete -c quorate -n "__fish_quorate_using_subcommand check" -l version -d 'Print the version and stop'
complete -c quorate -n "__fish_quorate_using_subcommand check" -s h -l help -d 'Print help'
complete -c quorate -n "__fish_quorate_using_subcommand admin; and not __fish_seen_subcommand_from status leave remove compact defragment disarm reset-password confirm-move recover lock" -l socket -d 'The member\'s --admin-socket. Default: ETCD_ADMIN_SOCKET, else admin-socket in /etc/quorate/quorate.yaml' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand admin; and not __fish_seen_subcommand_from status leave remove compact defragment disarm reset-password confirm-move recover lock" -l timeout-s -d 'How long to wait for the answer, in seconds; what was started may go on after that' -r
complete -c quorate -n "__fish_quorate_using_subcommand admin; and not __fish_seen_subcommand_from status leave remove compact defragment disarm reset-password confirm-move recover lock" -s h -l help -d 'Print help'
complete -c quorate -n "__fish_quorate_using_subcommand admin; and not __fish_seen_subcommand_from status leave remove compact defragment disarm reset-password confirm-move recover lock" -f -a "status" -d 'Tell everything the member knows: its state, the members, the leader, alarms'
complete -c quorate -n "__fish_quorate_using_subcommand admin; and not __fish_seen_subcommand_from status leave remove compact defragment disarm reset-password confirm-move recover lock" -f -a "leave" -d 'Hand leadership over and give up this member\'s place; its process stays, idle'
complete -c quorate -n "__fish_quorate_using_subcommand admin; and not __fish_seen_subcommand_from status leave remove compact defragment disarm reset-password confirm-move recover lock" -f -a "remove" -d 'Take another member out of the cluster, if the others can do without it'
complete -c quorate -n "__fish_quorate_using_subcommand admin; and not __fish_seen_subcommand_from status leave remove compact defragment disarm reset-password confirm-move recover lock" -f -a "compact" -d 'Give up history below a revision'
complete -c quorate -n "__fish_quorate_using_subcommand admin; and not __fish_seen_subcommand_from status leave remove compact defragment disarm reset-password confirm-move recover lock" -f -a "defragment" -d 'Have everything written to disk and tell how much room the database takes'
complete -c quorate -n "__fish_quorate_using_subcommand admin; and not __fish_seen_subcommand_from status leave remove compact defragment disarm reset-password confirm-move recover lock" -f -a "disarm" -d 'Take all alarms back'
complete -c quorate -n "__fish_quorate_using_subcommand admin; and not __fish_seen_subcommand_from status leave remove compact defragment disarm reset-password confirm-move recover lock" -f -a "reset-password" -d 'Give a user a new random password and print it; for a lost root password'
complete -c quorate -n "__fish_quorate_using_subcommand admin; and not __fish_seen_subcommand_from status leave remove compact defragment disarm reset-password confirm-move recover lock" -f -a "confirm-move" -d 'State that this member no longer runs at its old address, so that it takes part from the new one'
complete -c quorate -n "__fish_quorate_using_subcommand admin; and not __fish_seen_subcommand_from status leave remove compact defragment disarm reset-password confirm-move recover lock" -f -a "recover" -d 'Recover from quorum loss: compare the survivors and print a plan, or carry out a confirmed plan'
complete -c quorate -n "__fish_quorate_using_subcommand admin; and not __fish_seen_subcommand_from status leave remove compact defragment disarm reset-password confirm-move recover lock" -f -a "lock" -d 'One member at a time: take and give back locks that all members agree on'
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from status" -l socket -d 'The member\'s --admin-socket. Default: ETCD_ADMIN_SOCKET, else admin-socket in /etc/quorate/quorate.yaml' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from status" -l timeout-s -d 'How long to wait for the answer, in seconds; what was started may go on after that' -r
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from status" -s h -l help -d 'Print help'
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from leave" -l socket -d 'The member\'s --admin-socket. Default: ETCD_ADMIN_SOCKET, else admin-socket in /etc/quorate/quorate.yaml' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from leave" -l timeout-s -d 'How long to wait for the answer, in seconds; what was started may go on after that' -r
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from leave" -s h -l help -d 'Print help'
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from remove" -l reason -d 'What the cluster remembers as the reason' -r -f -a "scale-in\t''
operator\t''"
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from remove" -l socket -d 'The member\'s --admin-socket. Default: ETCD_ADMIN_SOCKET, else admin-socket in /etc/quorate/quorate.yaml' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from remove" -l timeout-s -d 'How long to wait for the answer, in seconds; what was started may go on after that' -r
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from remove" -s h -l help -d 'Print help'
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from compact" -l revision -d 'The oldest revision that stays; without it, the current one' -r
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from compact" -l socket -d 'The member\'s --admin-socket. Default: ETCD_ADMIN_SOCKET, else admin-socket in /etc/quorate/quorate.yaml' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from compact" -l timeout-s -d 'How long to wait for the answer, in seconds; what was started may go on after that' -r
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from compact" -l physical -d 'Wait until the rows are gone from this member\'s database'
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from compact" -s h -l help -d 'Print help'
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from defragment" -l socket -d 'The member\'s --admin-socket. Default: ETCD_ADMIN_SOCKET, else admin-socket in /etc/quorate/quorate.yaml' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from defragment" -l timeout-s -d 'How long to wait for the answer, in seconds; what was started may go on after that' -r
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from defragment" -s h -l help -d 'Print help'
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from disarm" -l socket -d 'The member\'s --admin-socket. Default: ETCD_ADMIN_SOCKET, else admin-socket in /etc/quorate/quorate.yaml' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from disarm" -l timeout-s -d 'How long to wait for the answer, in seconds; what was started may go on after that' -r
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from disarm" -s h -l help -d 'Print help'
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from reset-password" -l socket -d 'The member\'s --admin-socket. Default: ETCD_ADMIN_SOCKET, else admin-socket in /etc/quorate/quorate.yaml' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from reset-password" -l timeout-s -d 'How long to wait for the answer, in seconds; what was started may go on after that' -r
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from reset-password" -l v2 -d 'The user is one of the v2 API'
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from reset-password" -s h -l help -d 'Print help'
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from confirm-move" -l socket -d 'The member\'s --admin-socket. Default: ETCD_ADMIN_SOCKET, else admin-socket in /etc/quorate/quorate.yaml' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from confirm-move" -l timeout-s -d 'How long to wait for the answer, in seconds; what was started may go on after that' -r
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from confirm-move" -s h -l help -d 'Print help'
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from recover" -l confirm -d 'The plan\'s confirmation token. Makes this member the only member of a new cluster' -r
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from recover" -l bump-revision -d 'How far to raise the revision, by default 1000000000; 0 keeps revisions and history' -r
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from recover" -l socket -d 'The member\'s --admin-socket. Default: ETCD_ADMIN_SOCKET, else admin-socket in /etc/quorate/quorate.yaml' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from recover" -l timeout-s -d 'How long to wait for the answer, in seconds; what was started may go on after that' -r
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from recover" -s h -l help -d 'Print help'
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from lock" -l socket -d 'The member\'s --admin-socket. Default: ETCD_ADMIN_SOCKET, else admin-socket in /etc/quorate/quorate.yaml' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from lock" -l timeout-s -d 'How long to wait for the answer, in seconds; what was started may go on after that' -r
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from lock" -s h -l help -d 'Print help'
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from lock" -f -a "take" -d 'Take a lock for this member, or keep the one it has longer'
complete -c quorate -n "__fish_quorate_using_subcommand admin; and __fish_seen_subcommand_from lock" -f -a "release" -d 'Give this member\'s lock back'
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l endpoints -d 'Client URLs of the other members, if they are not where they were: one that answers for a majority stops the recovery' -r
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l bump-revision -d 'How far revisions leap, so that clients notice; 0 keeps revisions and history' -r
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l name -d 'Name of this member, as it stands in --initial-cluster.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l data-dir -d 'Directory for everything this member keeps.' -r -f -a "(__fish_complete_directories)"
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l wal-dir -d 'Directory for the raft log, when it should have a disk of its own; to be chosen before the first start, and not in the folder member of the data directory.' -r -f -a "(__fish_complete_directories)"
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l snapshot-count -d 'Applied log entries after which the log may be shortened; 2 MiB of them do too.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l heartbeat-interval -d 'How often the leader shows that it is alive.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l election-timeout -d 'Silence of the leader after which members elect another; at least five heartbeats.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l listen-peer-urls -d 'Addresses to accept other members on: http, https, unix or unixs; one listed with http and with https takes both.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l listen-client-urls -d 'Addresses to accept clients on, gRPC and HTTP alike: http, https, unix or unixs; one listed with http and with https takes both.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l listen-client-http-urls -d 'Addresses for HTTP requests alone; then the client addresses speak only gRPC.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l quota-backend-bytes -d 'Bytes in use beyond which writes are refused; 0 means 2 GiB, negative no quota.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l backend-batch-interval -d 'Longest time rows wait to be committed to the database; 0 means 100ms.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l backend-batch-limit -d 'Rows after which they are committed without waiting; 0 means 10000.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l max-txn-ops -d 'Operations one transaction may have, nested ones included.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l max-request-bytes -d 'Size of the largest request accepted.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l max-concurrent-streams -d 'Requests and streams one client connection may have open at a time.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l grpc-keepalive-min-time -d 'A client that pings more often than this is disconnected.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l grpc-keepalive-interval -d 'Idle time after which the member pings a client; 0 means never.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l grpc-keepalive-timeout -d 'How long a pinged client has to answer; 0 means for ever.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l feature-gates -d 'Features to switch on or off, as Name=true,Other=false.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l initial-advertise-peer-urls -d 'Addresses the other members reach this one at.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l initial-cluster -d 'The founding members, as name=url,name=url; read only while the data directory is empty.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l initial-cluster-state -d 'Whether an empty data directory founds a cluster or joins one.' -r -f -a "new\t''
existing\t''"
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l initial-cluster-token -d 'Keeps clusters apart that were founded with the same addresses.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l advertise-client-urls -d 'Addresses clients are told to use; required with --listen-client-urls.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l discovery -d 'Token of a discovery service, as a URL, by which the founding members find one another.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l discovery-token -d 'Names this cluster at the discovery service.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l discovery-endpoints -d 'Addresses of a cluster that serves as discovery service.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l discovery-dial-timeout -d 'Time limit for connecting to the discovery service.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l discovery-request-timeout -d 'Time limit of one request to the discovery service.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l discovery-cert -d 'Certificate shown to the discovery service.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l discovery-key -d 'Key of the certificate shown to the discovery service.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l discovery-cacert -d 'Authorities that may vouch for the discovery service.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l discovery-user -d 'User, or user:password, at the discovery service.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l discovery-password -d 'Password at the discovery service.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l discovery-fallback -d 'What to do when the cluster of --discovery is complete without this member.' -r -f -a "exit\t''
proxy\t''"
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l discovery-proxy -d 'HTTP proxy on the way to the discovery service.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l discovery-srv -d 'Domain whose SRV records list the founding members.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l discovery-srv-name -d 'Suffix of the SRV service name to ask for.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l auto-compaction-retention -d 'How much history to keep: hours or a duration, or a number of revisions; 0 keeps all.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l auto-compaction-mode -d 'Whether --auto-compaction-retention is a time or a number of revisions.' -r -f -a "periodic\t''
revision\t''"
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l admin-socket -d 'Path of the unix socket that quorate admin talks to, for root and this process\'s user alone; empty means none.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l agent-dead-after -d 'Silence after which the place of a member may go to a newcomer; at least 1m.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l agent-time-scale -d 'Factor on the timers of the membership controller, for tests.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l bootstrap-policy -d 'Who must have said that it has no data before an empty data directory founds a cluster: every initial member, or, as in etcd, whoever answers. With majority, losing most disks at once makes a second, empty cluster. With a witness, quorate boot needs it and a majority; force replaces the cluster that it knows, once.' -r -f -a "unanimous\t''
majority\t''
witness\t''
force\t''
never\t''"
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l cluster-size -d 'Members that the cluster is to have; 0 means what the StatefulSet or the discovery token says, if there is one.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l join-seeds -d 'Peer URLs to ask for membership; with them an empty data directory joins by itself when --initial-cluster-state is existing.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l join-seeds-file -d 'File with more of --join-seeds, one per line, read again before every attempt.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l kubernetes-service-account-dir -d 'Directory with the token, authority and namespace of the pod.' -r -f -a "(__fish_complete_directories)"
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l kubernetes-statefulset -d 'StatefulSet of this pod, from which quorate boot takes names and size of the cluster.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l lease-checkpoint-interval -d 'How late elections and restarts may make a lease expire; at least 1s.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l other-peers-client-urls -d 'Client URLs of other members, at which quorate boot looks for the cluster.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l quorum-loss-after -d 'How long a majority must have been without its data before the policy auto acts.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l quorum-loss-policy -d 'What quorate boot does when most disks are lost: wait for quorate recover, or go on from the best copy that is left, which may lose writes.' -r -f -a "manual\t''
auto\t''"
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l restore-from -d 'Store of this cluster\'s backups. While it has any, quorate boot founds no empty cluster; the policy auto restores the newest.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l value-cache-bytes -d 'Memory for values of live keys, the rest is read from disk; 0 means a quarter of the memory this process may use.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l witness -d 'Where quorate boot records that the cluster exists: file:PATH, kubernetes:CONFIGMAP or the URL of a discovery token. --discovery implies it.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l metrics -d 'Whether /metrics includes histograms per gRPC method.' -r -f -a "basic\t''
extensive\t''"
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l listen-metrics-urls -d 'More addresses that serve /metrics and the health checks, and nothing else.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l logger -d 'Accepted for compatibility: log lines have the layout of etcd\'s zap logger.' -r -f -a "zap\t''"
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l log-outputs -d 'Where log lines go: stderr, stdout, systemd/journal or file paths; default means stderr.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l log-level -d 'The least important lines to log.' -r -f -a "debug\t''
info\t''
warn\t''
error\t''
dpanic\t''
panic\t''
fatal\t''"
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l log-format -d 'One JSON object per line, or text for people.' -r -f -a "json\t''
console\t''"
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l log-rotation-config-json -d 'When a log file is full (maxsize, megabytes), how long (maxage, days) and how many (maxbackups) old ones stay, and whether they are compressed; 0 means no limit.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l warning-unary-request-duration -d 'A request that takes longer is logged, with what it waited for; 0 means never.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l corrupt-check-time -d 'How often members compare their data; 0 means never.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l compact-hash-check-time -d 'How often the leader compares hashes taken at compactions.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l compaction-batch-limit -d 'Revisions removed in one step of a compaction.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l compaction-sleep-interval -d 'Pause between two steps of a compaction.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l watch-progress-notify-interval -d 'How often an idle watch that asked for it is told the revision.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l warning-apply-duration -d 'Applying a batch of commands for longer is logged as slow; 0 means never.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l max-learners -d 'Members without a vote the cluster may have at a time.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l downgrade-check-time -d 'How often the leader looks whether a downgrade is complete.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l snapshot-catchup-entries -d 'Log entries kept beyond those the database holds, while a member lags or is away.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l cert-file -d 'Certificate shown to clients.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l key-file -d 'Key of the certificate shown to clients.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l client-crl-file -d 'Client certificates that were revoked.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l client-cert-allowed-hostname -d 'Names a client certificate must carry one of.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l trusted-ca-file -d 'Authorities that may vouch for clients.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l peer-cert-file -d 'Certificate shown to other members.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l peer-key-file -d 'Key of the certificate shown to other members.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l peer-client-cert-file -d 'Certificate shown when connecting to other members.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l peer-client-key-file -d 'Key of --peer-client-cert-file.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l peer-trusted-ca-file -d 'Authorities that may vouch for other members.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l peer-cert-allowed-cn -d 'Common names a peer certificate must carry one of.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l peer-cert-allowed-hostname -d 'Host names a peer certificate must carry one of.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l peer-crl-file -d 'Peer certificates that were revoked.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l self-signed-cert-validity -d 'Years a certificate made at the start is valid.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l cipher-suites -d 'Cipher suites to allow; empty means the usual ones.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l tls-min-version -d 'Oldest TLS version to speak.' -r -f -a "TLS1.2\t''
TLS1.3\t''"
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l tls-max-version -d 'Newest TLS version to speak; empty means the newest there is.' -r -f -a "TLS1.2\t''
TLS1.3\t''"
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l cors -d 'Web origins that may call the HTTP API; * means all.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l host-whitelist -d 'Host names HTTP requests may be addressed to; * means all.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l auth-token -d 'Tokens handed out at login: simple, or jwt,sign-method=<method>,priv-key=<file>,pub-key=<file>,ttl=<duration>.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l bcrypt-cost -d 'How expensive it is to check a password.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l auth-token-ttl -d 'Seconds an unused simple token lives; 0 means 300.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l config-file -d 'YAML or JSON file with the settings' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand recover" -s y -l yes -d 'Recover without asking'
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l dry-run -d 'Tell what there is and what would be done, and change nothing'
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l memory-mlock -d 'Keep all of the member\'s memory from being swapped out.'
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l socket-reuse-port -d 'Let several processes listen on one port (SO_REUSEPORT).'
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l enable-grpc-gateway -d 'Serve the JSON form of the API under /v3/.'
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l discovery-insecure-skip-tls-verify -d 'Accept any certificate of the discovery service.'
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l strict-reconfig-check -d 'Refuse membership changes that would cost the cluster its quorum.'
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l pre-vote -d 'Ask whether an election could be won before starting one.'
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l agent-exit-on-refuse -d 'End quorate boot when it refuses to start; with false it stays up, not ready.'
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l agent-pause -d 'Keep this member from changing the membership or recovering by itself.'
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l self-healing -d 'Run as quorate boot does: rejoin the cluster without an operator after the data directory was lost or corrupted.'
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l enable-log-rotation -d 'Put the log file aside when it is full; needs exactly one file among --log-outputs.'
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l client-cert-auth -d 'Require a certificate from clients.'
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l auto-tls -d 'Make a certificate for clients at the start.'
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l peer-client-cert-auth -d 'Require a certificate from other members.'
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l peer-auto-tls -d 'Make a certificate for peers at the start.'
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l peer-skip-client-san-verification -d 'Do not compare the names in a peer certificate with its address.'
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l force-new-cluster -d 'Start as the only member of the cluster, with all data: for once, when the others are lost for good. quorate recover is the safer way.'
complete -c quorate -n "__fish_quorate_using_subcommand recover" -l version -d 'Print the version and stop'
complete -c quorate -n "__fish_quorate_using_subcommand recover" -s h -l help -d 'Print help'
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l name -d 'Name of this member, as it stands in --initial-cluster.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l data-dir -d 'Directory for everything this member keeps.' -r -f -a "(__fish_complete_directories)"
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l wal-dir -d 'Directory for the raft log, when it should have a disk of its own; to be chosen before the first start, and not in the folder member of the data directory.' -r -f -a "(__fish_complete_directories)"
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l snapshot-count -d 'Applied log entries after which the log may be shortened; 2 MiB of them do too.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l heartbeat-interval -d 'How often the leader shows that it is alive.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l election-timeout -d 'Silence of the leader after which members elect another; at least five heartbeats.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l listen-peer-urls -d 'Addresses to accept other members on: http, https, unix or unixs; one listed with http and with https takes both.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l listen-client-urls -d 'Addresses to accept clients on, gRPC and HTTP alike: http, https, unix or unixs; one listed with http and with https takes both.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l listen-client-http-urls -d 'Addresses for HTTP requests alone; then the client addresses speak only gRPC.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l quota-backend-bytes -d 'Bytes in use beyond which writes are refused; 0 means 2 GiB, negative no quota.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l backend-batch-interval -d 'Longest time rows wait to be committed to the database; 0 means 100ms.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l backend-batch-limit -d 'Rows after which they are committed without waiting; 0 means 10000.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l max-txn-ops -d 'Operations one transaction may have, nested ones included.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l max-request-bytes -d 'Size of the largest request accepted.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l max-concurrent-streams -d 'Requests and streams one client connection may have open at a time.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l grpc-keepalive-min-time -d 'A client that pings more often than this is disconnected.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l grpc-keepalive-interval -d 'Idle time after which the member pings a client; 0 means never.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l grpc-keepalive-timeout -d 'How long a pinged client has to answer; 0 means for ever.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l feature-gates -d 'Features to switch on or off, as Name=true,Other=false.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l initial-advertise-peer-urls -d 'Addresses the other members reach this one at.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l initial-cluster -d 'The founding members, as name=url,name=url; read only while the data directory is empty.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l initial-cluster-state -d 'Whether an empty data directory founds a cluster or joins one.' -r -f -a "new\t''
existing\t''"
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l initial-cluster-token -d 'Keeps clusters apart that were founded with the same addresses.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l advertise-client-urls -d 'Addresses clients are told to use; required with --listen-client-urls.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l discovery -d 'Token of a discovery service, as a URL, by which the founding members find one another.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l discovery-token -d 'Names this cluster at the discovery service.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l discovery-endpoints -d 'Addresses of a cluster that serves as discovery service.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l discovery-dial-timeout -d 'Time limit for connecting to the discovery service.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l discovery-request-timeout -d 'Time limit of one request to the discovery service.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l discovery-cert -d 'Certificate shown to the discovery service.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l discovery-key -d 'Key of the certificate shown to the discovery service.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l discovery-cacert -d 'Authorities that may vouch for the discovery service.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l discovery-user -d 'User, or user:password, at the discovery service.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l discovery-password -d 'Password at the discovery service.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l discovery-fallback -d 'What to do when the cluster of --discovery is complete without this member.' -r -f -a "exit\t''
proxy\t''"
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l discovery-proxy -d 'HTTP proxy on the way to the discovery service.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l discovery-srv -d 'Domain whose SRV records list the founding members.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l discovery-srv-name -d 'Suffix of the SRV service name to ask for.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l auto-compaction-retention -d 'How much history to keep: hours or a duration, or a number of revisions; 0 keeps all.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l auto-compaction-mode -d 'Whether --auto-compaction-retention is a time or a number of revisions.' -r -f -a "periodic\t''
revision\t''"
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l admin-socket -d 'Path of the unix socket that quorate admin talks to, for root and this process\'s user alone; empty means none.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l agent-dead-after -d 'Silence after which the place of a member may go to a newcomer; at least 1m.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l agent-time-scale -d 'Factor on the timers of the membership controller, for tests.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l bootstrap-policy -d 'Who must have said that it has no data before an empty data directory founds a cluster: every initial member, or, as in etcd, whoever answers. With majority, losing most disks at once makes a second, empty cluster. With a witness, quorate boot needs it and a majority; force replaces the cluster that it knows, once.' -r -f -a "unanimous\t''
majority\t''
witness\t''
force\t''
never\t''"
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l cluster-size -d 'Members that the cluster is to have; 0 means what the StatefulSet or the discovery token says, if there is one.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l join-seeds -d 'Peer URLs to ask for membership; with them an empty data directory joins by itself when --initial-cluster-state is existing.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l join-seeds-file -d 'File with more of --join-seeds, one per line, read again before every attempt.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l kubernetes-service-account-dir -d 'Directory with the token, authority and namespace of the pod.' -r -f -a "(__fish_complete_directories)"
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l kubernetes-statefulset -d 'StatefulSet of this pod, from which quorate boot takes names and size of the cluster.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l lease-checkpoint-interval -d 'How late elections and restarts may make a lease expire; at least 1s.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l other-peers-client-urls -d 'Client URLs of other members, at which quorate boot looks for the cluster.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l quorum-loss-after -d 'How long a majority must have been without its data before the policy auto acts.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l quorum-loss-policy -d 'What quorate boot does when most disks are lost: wait for quorate recover, or go on from the best copy that is left, which may lose writes.' -r -f -a "manual\t''
auto\t''"
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l restore-from -d 'Store of this cluster\'s backups. While it has any, quorate boot founds no empty cluster; the policy auto restores the newest.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l value-cache-bytes -d 'Memory for values of live keys, the rest is read from disk; 0 means a quarter of the memory this process may use.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l witness -d 'Where quorate boot records that the cluster exists: file:PATH, kubernetes:CONFIGMAP or the URL of a discovery token. --discovery implies it.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l metrics -d 'Whether /metrics includes histograms per gRPC method.' -r -f -a "basic\t''
extensive\t''"
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l listen-metrics-urls -d 'More addresses that serve /metrics and the health checks, and nothing else.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l logger -d 'Accepted for compatibility: log lines have the layout of etcd\'s zap logger.' -r -f -a "zap\t''"
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l log-outputs -d 'Where log lines go: stderr, stdout, systemd/journal or file paths; default means stderr.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l log-level -d 'The least important lines to log.' -r -f -a "debug\t''
info\t''
warn\t''
error\t''
dpanic\t''
panic\t''
fatal\t''"
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l log-format -d 'One JSON object per line, or text for people.' -r -f -a "json\t''
console\t''"
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l log-rotation-config-json -d 'When a log file is full (maxsize, megabytes), how long (maxage, days) and how many (maxbackups) old ones stay, and whether they are compressed; 0 means no limit.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l warning-unary-request-duration -d 'A request that takes longer is logged, with what it waited for; 0 means never.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l corrupt-check-time -d 'How often members compare their data; 0 means never.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l compact-hash-check-time -d 'How often the leader compares hashes taken at compactions.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l compaction-batch-limit -d 'Revisions removed in one step of a compaction.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l compaction-sleep-interval -d 'Pause between two steps of a compaction.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l watch-progress-notify-interval -d 'How often an idle watch that asked for it is told the revision.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l warning-apply-duration -d 'Applying a batch of commands for longer is logged as slow; 0 means never.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l max-learners -d 'Members without a vote the cluster may have at a time.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l downgrade-check-time -d 'How often the leader looks whether a downgrade is complete.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l snapshot-catchup-entries -d 'Log entries kept beyond those the database holds, while a member lags or is away.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l cert-file -d 'Certificate shown to clients.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l key-file -d 'Key of the certificate shown to clients.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l client-crl-file -d 'Client certificates that were revoked.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l client-cert-allowed-hostname -d 'Names a client certificate must carry one of.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l trusted-ca-file -d 'Authorities that may vouch for clients.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l peer-cert-file -d 'Certificate shown to other members.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l peer-key-file -d 'Key of the certificate shown to other members.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l peer-client-cert-file -d 'Certificate shown when connecting to other members.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l peer-client-key-file -d 'Key of --peer-client-cert-file.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l peer-trusted-ca-file -d 'Authorities that may vouch for other members.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l peer-cert-allowed-cn -d 'Common names a peer certificate must carry one of.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l peer-cert-allowed-hostname -d 'Host names a peer certificate must carry one of.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l peer-crl-file -d 'Peer certificates that were revoked.' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l self-signed-cert-validity -d 'Years a certificate made at the start is valid.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l cipher-suites -d 'Cipher suites to allow; empty means the usual ones.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l tls-min-version -d 'Oldest TLS version to speak.' -r -f -a "TLS1.2\t''
TLS1.3\t''"
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l tls-max-version -d 'Newest TLS version to speak; empty means the newest there is.' -r -f -a "TLS1.2\t''
TLS1.3\t''"
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l cors -d 'Web origins that may call the HTTP API; * means all.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l host-whitelist -d 'Host names HTTP requests may be addressed to; * means all.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l auth-token -d 'Tokens handed out at login: simple, or jwt,sign-method=<method>,priv-key=<file>,pub-key=<file>,ttl=<duration>.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l bcrypt-cost -d 'How expensive it is to check a password.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l auth-token-ttl -d 'Seconds an unused simple token lives; 0 means 300.' -r -f
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l config-file -d 'YAML or JSON file with the settings' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l memory-mlock -d 'Keep all of the member\'s memory from being swapped out.'
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l socket-reuse-port -d 'Let several processes listen on one port (SO_REUSEPORT).'
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l enable-grpc-gateway -d 'Serve the JSON form of the API under /v3/.'
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l discovery-insecure-skip-tls-verify -d 'Accept any certificate of the discovery service.'
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l strict-reconfig-check -d 'Refuse membership changes that would cost the cluster its quorum.'
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l pre-vote -d 'Ask whether an election could be won before starting one.'
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l agent-exit-on-refuse -d 'End quorate boot when it refuses to start; with false it stays up, not ready.'
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l agent-pause -d 'Keep this member from changing the membership or recovering by itself.'
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l self-healing -d 'Run as quorate boot does: rejoin the cluster without an operator after the data directory was lost or corrupted.'
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l enable-log-rotation -d 'Put the log file aside when it is full; needs exactly one file among --log-outputs.'
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l client-cert-auth -d 'Require a certificate from clients.'
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l auto-tls -d 'Make a certificate for clients at the start.'
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l peer-client-cert-auth -d 'Require a certificate from other members.'
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l peer-auto-tls -d 'Make a certificate for peers at the start.'
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l peer-skip-client-san-verification -d 'Do not compare the names in a peer certificate with its address.'
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l force-new-cluster -d 'Start as the only member of the cluster, with all data: for once, when the others are lost for good. quorate recover is the safer way.'
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -l version -d 'Print the version and stop'
complete -c quorate -n "__fish_quorate_using_subcommand discovery" -s h -l help -d 'Print help'
complete -c quorate -n "__fish_quorate_using_subcommand snapshot; and not __fish_seen_subcommand_from restore status" -s h -l help -d 'Print help'
complete -c quorate -n "__fish_quorate_using_subcommand snapshot; and not __fish_seen_subcommand_from restore status" -f -a "restore" -d 'Make the data directory of a member out of a backup of etcd or of Quorate'
complete -c quorate -n "__fish_quorate_using_subcommand snapshot; and not __fish_seen_subcommand_from restore status" -f -a "status" -d 'Tell what is in the file of a backup'
complete -c quorate -n "__fish_quorate_using_subcommand snapshot; and __fish_seen_subcommand_from restore" -l data-dir -d 'The data directory to make; missing or empty' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand snapshot; and __fish_seen_subcommand_from restore" -l wal-dir -d 'A directory for the raft log, on a disk of its own' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand snapshot; and __fish_seen_subcommand_from restore" -l name -d 'The name of this member' -r
complete -c quorate -n "__fish_quorate_using_subcommand snapshot; and __fish_seen_subcommand_from restore" -l initial-cluster -d 'All members of the new cluster, as name=url,name=url' -r
complete -c quorate -n "__fish_quorate_using_subcommand snapshot; and __fish_seen_subcommand_from restore" -l initial-cluster-token -d 'Keeps clusters apart that are made of the same members' -r
complete -c quorate -n "__fish_quorate_using_subcommand snapshot; and __fish_seen_subcommand_from restore" -l initial-advertise-peer-urls -d 'Where the other members reach this one' -r
complete -c quorate -n "__fish_quorate_using_subcommand snapshot; and __fish_seen_subcommand_from restore" -l skip-hash-check -d 'Take the file although its sum is wrong or missing, as that of a copied database is' -r -f -a "true\t''
false\t''"
complete -c quorate -n "__fish_quorate_using_subcommand snapshot; and __fish_seen_subcommand_from restore" -l bump-revision -d 'How much higher the revision is to be than in the backup, so that it never seems to go back' -r
complete -c quorate -n "__fish_quorate_using_subcommand snapshot; and __fish_seen_subcommand_from restore" -l mark-compacted -d 'Give up everything before the new revision, so that watchers begin anew; with --bump-revision' -r -f -a "true\t''
false\t''"
complete -c quorate -n "__fish_quorate_using_subcommand snapshot; and __fish_seen_subcommand_from restore" -l initial-memory-map-size -d 'Taken from etcd\'s command lines and without effect: nothing is mapped' -r
complete -c quorate -n "__fish_quorate_using_subcommand snapshot; and __fish_seen_subcommand_from restore" -s h -l help -d 'Print help'
complete -c quorate -n "__fish_quorate_using_subcommand snapshot; and __fish_seen_subcommand_from status" -s w -l write-out -d 'How it is printed' -r -f -a "simple\t'One line, the values separated by commas'
json\t'One line of JSON'
fields\t'A line for each value'
table\t'A table'"
complete -c quorate -n "__fish_quorate_using_subcommand snapshot; and __fish_seen_subcommand_from status" -s h -l help -d 'Print help (see more with \'--help\')'
complete -c quorate -n "__fish_quorate_using_subcommand gateway; and not __fish_seen_subcommand_from start" -s h -l help -d 'Print help'
complete -c quorate -n "__fish_quorate_using_subcommand gateway; and not __fish_seen_subcommand_from start" -f -a "start" -d 'Start the gateway'
complete -c quorate -n "__fish_quorate_using_subcommand gateway; and __fish_seen_subcommand_from start" -l endpoints -d 'Client addresses of the members, separated by commas' -r
complete -c quorate -n "__fish_quorate_using_subcommand gateway; and __fish_seen_subcommand_from start" -l listen-addr -d 'Where clients connect' -r
complete -c quorate -n "__fish_quorate_using_subcommand gateway; and __fish_seen_subcommand_from start" -l discovery-srv -d 'Domain whose SRV records list the members; they count instead of --endpoints' -r
complete -c quorate -n "__fish_quorate_using_subcommand gateway; and __fish_seen_subcommand_from start" -l discovery-srv-name -d 'What the name of the service ends with; only matters with --discovery-srv' -r
complete -c quorate -n "__fish_quorate_using_subcommand gateway; and __fish_seen_subcommand_from start" -l insecure-discovery -d 'Accept records of members without TLS; only matters with --discovery-srv' -r
complete -c quorate -n "__fish_quorate_using_subcommand gateway; and __fish_seen_subcommand_from start" -l retry-delay -d 'How long a member that has failed is left alone' -r
complete -c quorate -n "__fish_quorate_using_subcommand gateway; and __fish_seen_subcommand_from start" -l trusted-ca-file -d 'Authorities of the members that are found; only matters with --discovery-srv' -r
complete -c quorate -n "__fish_quorate_using_subcommand gateway; and __fish_seen_subcommand_from start" -s h -l help -d 'Print help'
complete -c quorate -n "__fish_quorate_using_subcommand grpc-proxy; and not __fish_seen_subcommand_from start" -s h -l help -d 'Print help'
complete -c quorate -n "__fish_quorate_using_subcommand grpc-proxy; and not __fish_seen_subcommand_from start" -f -a "start" -d 'Start the proxy'
complete -c quorate -n "__fish_quorate_using_subcommand grpc-proxy; and __fish_seen_subcommand_from start" -l endpoints -d 'Client addresses of the members, separated by commas' -r
complete -c quorate -n "__fish_quorate_using_subcommand grpc-proxy; and __fish_seen_subcommand_from start" -l listen-addr -d 'Where clients connect' -r
complete -c quorate -n "__fish_quorate_using_subcommand grpc-proxy; and __fish_seen_subcommand_from start" -l discovery-srv -d 'Domain whose SRV records list the members; they count instead of --endpoints' -r
complete -c quorate -n "__fish_quorate_using_subcommand grpc-proxy; and __fish_seen_subcommand_from start" -l discovery-srv-name -d 'What the name of the service ends with; only matters with --discovery-srv' -r
complete -c quorate -n "__fish_quorate_using_subcommand grpc-proxy; and __fish_seen_subcommand_from start" -l insecure-discovery -d 'Accept records of members without TLS; only matters with --discovery-srv' -r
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
complete -c quorate -n "__fish_quorate_using_subcommand grpc-proxy; and __fish_seen_subcommand_from start" -l advertise-client-url -d 'This proxy\'s address in the member list that clients get; default: --listen-addr' -r
complete -c quorate -n "__fish_quorate_using_subcommand grpc-proxy; and __fish_seen_subcommand_from start" -l data-dir -d 'Directory for the --auto-tls certificate; nothing else is stored' -r -F
complete -c quorate -n "__fish_quorate_using_subcommand grpc-proxy; and __fish_seen_subcommand_from start" -l experimental-serializable-ordering -d 'Never answer a serializable read with a lower revision than an earlier read' -r
complete -c quorate -n "__fish_quorate_using_subcommand grpc-proxy; and __fish_seen_subcommand_from start" -l experimental-leasing-prefix -d 'Accepted with a warning: keys are not cached, so linearizable reads need the cluster' -r
complete -c quorate -n "__fish_quorate_using_subcommand grpc-proxy; and __fish_seen_subcommand_from start" -l experimental-enable-grpc-logging -d 'Log each call\'s method, status and duration' -r
complete -c quorate -n "__fish_quorate_using_subcommand grpc-proxy; and __fish_seen_subcommand_from start" -l enable-pprof -d 'Accepted with a warning: there is no Go runtime to profile; use perf' -r
complete -c quorate -n "__fish_quorate_using_subcommand grpc-proxy; and __fish_seen_subcommand_from start" -l debug -d 'Log at debug level' -r
complete -c quorate -n "__fish_quorate_using_subcommand grpc-proxy; and __fish_seen_subcommand_from start" -s h -l help -d 'Print help'
