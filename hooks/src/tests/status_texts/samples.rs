//! One sample of every variant that can reach a status. A variant without a sample does not compile.

use std::io;
use std::time::Duration;

use health::{Expiry, FindingKind, Impairment, Verdict};
use json_types::quoratectl::{FailureKind, ReportedFailure};
use juju::Status::{self, Active, Blocked, Maintenance, Waiting};

use super::Names;
use crate::features::access::admission::error::AdmissionError;
use crate::features::access::etcd_client::requests::{DatabagError, UnreadableCertificate};
use crate::features::access::options::{AuthOptionError, RootPasswordError};
use crate::features::access::policy::PolicyError;
use crate::features::backup::decide::ScheduleError;
use crate::features::backup::{
    BackupError, BackupOptionError, QuoratectlError, RecipientsError, SettingError,
};
use crate::features::release::error::UnavailableRelease;
use crate::model::error::{CommandError, FileError};
use crate::model::health::Reason;
use crate::model::options::OptionError;
use crate::model::options::extra_sans::ExtraSansError;
use crate::model::options::source::SourceError;
use crate::model::options::values::OptionTypeError;
use crate::model::status::{
    AccessText, AuthChange, BackupText, DataText, MemberText, ReleaseRemedy, ReleaseText,
    TlsChange, TlsText, UnitText,
};

const RELEASE: &str = "charm-0123456789ab";
const CLUSTER: &str = "0123456789abcdef";

/// A rendered text.
pub(super) struct Sample {
    pub(super) status: Status,
    pub(super) text: String,
    /// True if the text follows `Healthy with 3 known peers; `.
    pub(super) is_note: bool,
}

/// Renders the listed variants of an enum, as `(status, text)`. Those after `except` never reach a status, or only
/// repeat another enum's text.
macro_rules! variants {
    ($kind:ident {
        $($status:ident: $($variant:ident $(($($value:expr),*))? $({$($fields:tt)*})?),+;)+
    } $(except $($other:ident),+)?) => {{
        #[allow(elided_lifetimes_in_paths, reason = "only some of the enums have a lifetime")]
        #[allow(unreachable_patterns, reason = "a variant may have several samples")]
        let _is_exhaustive = |value: &$kind| match value {
            $($($kind::$variant { .. } => (),)+)+
            $($($kind::$other { .. } => (),)+)?
        };
        vec![$($(($status, $kind::$variant $(($($value),*))? $({$($fields)*})?.to_string()),)+)+]
    }};
}

type Texts = Vec<(Status, String)>;

pub(super) fn all(names: &Names) -> Vec<Sample> {
    let mut samples = Vec::new();
    // Advice is always a note. Backups and authentication also report their problems as notes.
    for (status, text) in
        [unit(names), member(names), data(names), releases(names), tls(names), options(names)]
            .concat()
    {
        samples.push(Sample { status, text, is_note: status == Active });
    }
    for (status, text) in [access(names), backups(names)].concat() {
        samples.push(Sample { status, text, is_note: true });
    }
    for text in unhealthy(names) {
        samples.push(Sample { status: Waiting, text, is_note: false });
    }
    samples
}

/// The status for each reason, including the [`faults`].
pub(super) fn unhealthy(names: &Names) -> Vec<String> {
    let units = || names.units.clone();
    let reasons = variants!(Reason {
        Waiting: QuorumLost(units()), NoQuorum(units()), NoQuorum(Vec::new()), WritesStalled;
        Active: ClusterCorrupt, Corrupt(units()), NoSpace { is_alarm: true }, NoSpace { is_alarm: false },
            Removed(units()), NotRejoined(units()), Other(names.foreign.clone());
    } except Unreachable, Impaired);
    let faults = faults(names).into_iter().map(|fault| (Active, fault.to_string()));
    let text = |(status, reason): (Status, String)| {
        let verdict = if status == Waiting { Verdict::Down } else { Verdict::Degraded };
        UnitText::Unhealthy { verdict, voters: names.units.len() + 1, reason: &reason }.to_string()
    };
    reasons.into_iter().chain(faults).map(text).collect()
}

/// The faults of one voter that delay a restart or a removal.
fn faults(names: &Names) -> Vec<Reason> {
    let impairments = FindingKind::ALL.iter().filter_map(|kind| Impairment::of(*kind));
    let impaired =
        impairments.map(|impairment| Reason::Impaired(names.units[0].clone(), impairment));
    impaired.chain([Reason::Unreachable(names.units.clone())]).collect()
}

fn unit(names: &Names) -> Texts {
    let (reason, storage) = (names.foreign.as_str(), &"data/100".parse().unwrap());
    let service = &format!("quorate-{}.service", names.unit.member_name());
    variants!(UnitText {
        Active: VotersWithoutUnit(&names.units), VotersWithoutUnit(&names.units[..1]), UnusedStorage { storage },
            ArchivedData { archive: &names.path }, GoalStateFails, Replica;
        Waiting: OtherNotReady { unit: &names.unit }, Joining { reason }, CatchingUp, NotResponding { service };
        Maintenance: Starting { reason }, Rejoining, Removed;
        Blocked: CannotStart { reason, service }, Diverged { service }, ServiceDown { service }, LeftWithStorage { unit: &names.unit },
            OtherCluster { own: CLUSTER, known: CLUSTER }, ClusterReplaced { known: CLUSTER },
            ClusterLost { has_archive: true },
            OtherBlocked { unit: &names.unit }, TlsFilesUnusable { reason }, OtherCannotLeave { unit: &names.unit };
    } except Healthy, Unhealthy)
}

fn release_remedies() -> [&'static str; 3] {
    [ReleaseRemedy::Charm, ReleaseRemedy::Resource, ReleaseRemedy::Url].map(ReleaseRemedy::as_str)
}

fn member(names: &Names) -> Texts {
    let (release, reason, error) = (RELEASE, names.foreign.as_str(), names.foreign.as_str());
    let (unit, ports, quota_bytes) = (names.units[0].as_str(), &[23790, 23800], 1920 << 20);
    let expected = "expected a whole number";
    let mut texts = Vec::new();
    for (fault, remedy) in faults(names).iter().zip(release_remedies().into_iter().cycle()) {
        texts.extend(variants!(MemberText {
            Active: QuotaLow { percent: 99, quota_bytes, keeps_all_history: true },
                QuotaLow { percent: 99, quota_bytes, keeps_all_history: false },
                DiskTooSmall { disk_bytes: quota_bytes, quota_bytes };
            Waiting: AwaitingPeerRelation, AwaitingBootstrapUnit, AwaitingQuota, AwaitingAddress, CheckTimedOut { error };
            Maintenance: Installing, Starting, Restarting, AwaitingRestartLock, Leaving, HandingOver;
            Blocked: AlarmPreventsRestart, RestartPostponed(fault), UpgradePostponed(fault), SettingsRejected { reason },
                OptionRejected { option: "auto-compaction-retention", value: &names.value, reason: expected },
                ExtraArgsRejected { reason: &format!("invalid value {:?} for flag --max-wals: {expected}", names.value) },
                ReleaseRejectsSettings { release, reason, remedy }, ReleaseUnusable { release, error, remedy },
                MemberOutdated { unit, version: "0.5.0" }, ReleaseOutdated { version: "0.5.0", remedy },
                ReleaseOlderThanData { version: "0.6.0" }, NoSpaceForConversion { release },
                PortsInUse(ports), PortOpenedByOtherUnit(23790), RolledBackForPorts(ports), OptionsRolledBack,
                ReleaseRolledBack { release, remedy }, TrialInconclusive, OptionsFailedOn { unit },
                ReleaseFailedOn { release, unit, remedy }, CannotLeave { serving: 1, voters: 3, fault: None },
                CannotLeave { serving: 1, voters: 3, fault: Some(fault) };
        }));
    }
    texts.sort_by(|one, other| one.1.cmp(&other.1));
    texts.dedup();
    texts
}

fn data(names: &Names) -> Texts {
    let storage = &"data/100".parse().unwrap();
    variants!(DataText {
        Waiting: NotMounted { storage, location: &names.path }, Attaching { storage };
        Blocked: Detached { unit: &names.unit };
    })
}

fn releases(names: &Names) -> Texts {
    let (release, app, unit) = (RELEASE, names.unit.app(), &names.unit);
    let mut texts = variants!(UnavailableRelease {
        Blocked: ChecksumWithoutArchive, UnreadableResource { reason: names.foreign.clone() };
    } except InvalidSource, FetchFailed);
    for remedy in release_remedies() {
        texts.extend(variants!(ReleaseText {
            Active: RunsUnverifiedResource { app }, ResourceNeedsChecksum { app }, HeldBack { release };
            Blocked: CannotInstall { reason: &names.foreign }, ResourceIsEtcd, NotTriedHere { release, unit, remedy },
                Paused { release, app, number: unit.number() }, OtherCharmRevision { unit };
        }));
    }
    texts
}

fn tls(names: &Names) -> Texts {
    let application = format!("application {}", names.app);
    let (issuer, subject, reason) =
        (application.as_str(), application.as_str(), names.foreign.as_str());
    variants!(TlsText {
        Active: RotatingCa { has_packaged_credentials: true }, PackagedCaRetired;
        Waiting: AwaitingAnyCertificate, AwaitingCertificate { issuer }, AwaitingTrust { issuer },
            Unsigned { issuer, subject };
        Maintenance: Changing(TlsChange::On), AwaitingUnits(TlsChange::Off, &names.units),
            AwaitingClients(TlsChange::Off);
        Blocked: UnusableCertificate { issuer, reason }, Refused { issuer, subject, reason },
            NotRenewed { issuer, expiry: Expiry::Soon { left_s: 80_000 } }, ClientPortNeedsTls, KeptOnForAuth,
            CommonNameChanged;
    })
}

fn options(names: &Names) -> Texts {
    let (text, name) = (|| names.value.clone(), || "auto-compaction-retention".to_owned());
    let (given, flag) = (i64::MIN, || "initial-advertise-peer-urls".to_owned());
    let checksum = release::Sum::written(&names.value, None).unwrap_err();
    [
        variants!(OptionTypeError { Blocked: Boolean { name: name() }, Integer { name: name() }, Text { name: name() }; }),
        variants!(OptionError {
            Blocked: PortOutOfRange { name: "management-port", given }, SamePorts { port: 23790 },
                HeartbeatOutOfRange { given, low: 10, high: 10_000 },
                ElectionTimeoutOutOfRange { given: 100_000, least: 50_000 }, QuotaTooSmall { given: 1000 },
                UnknownCompactionMode { given: text() }, InvalidRetention { given: text() }, GraceOutOfRange { given },
                InvalidZonePair { given: text() }, InvalidZone { name: "tiebreaker-zone", given: text() }, LeaderInTiebreakerZone,
                VotersOutOfRange { given },
                UnknownPause { given: text() }, ExtraArgsTooLong { bytes: 100_000 },
                SpecialCharacter { character: '\u{1f}' }, NotAFlag { word: text() }, ReservedFlag { flag: flag() },
                FlagHasOption { flag: "listen-peer-urls".to_owned(), option: "management-port or bind-to-all-interfaces" },
                ConflictingSpellings {
                    earlier: "bind_to_all_interfaces", current: "bind-to-all-interfaces",
                    earlier_value: text(), current_value: text(),
                },
                Replaced { earlier: "tls_cipher_suites", remedy: "set extra-args=--cipher-suites=LIST" }, InsecureHttp;
        } except WrongType, EarlierSpelling),
        variants!(SourceError {
            Blocked: EtcdRelease, MissingChecksum, InvalidChecksum(checksum), InvalidUrl { given: text() };
        } except WrongType),
        variants!(ExtraSansError { Blocked: TooManyNames, InvalidName { name: text() }; } except WrongType),
    ]
    .concat()
}

fn access(names: &Names) -> Texts {
    let (app, error, name) = (names.app.as_str(), names.foreign.as_str(), names.value.as_str());
    let members: Vec<_> = names.units.iter().map(String::as_str).collect();
    let entry = || names.value.clone();
    let passwords = variants!(RootPasswordError { Blocked: NotASecretUri, UnreadableSecret, MissingKey, InvalidPassword; });
    [
        variants!(AccessText {
            Active: RequestWithoutCertificate { app }, V2GuestAccess, UserAddedByHand { name }, SharedCa { app };
            Waiting: Changing(AuthChange::Enabling), AwaitingMembers(AuthChange::Disabling, &members),
                DisablingAwaitsQuorum, UpdateAwaitsQuorum, AllKeysNotGranted { error }, AwaitingClientCertificate { app };
            Blocked: UpdateFailed { error }, RelationNeedsAuth, NameTaken { app, owner: app, name },
                ClientNeedsTls { app };
        } except InvalidSystemUsers, RequestRefused),
        wrapped(passwords, |error| AccessText::InvalidSystemUsers { error }.to_string()),
        wrapped(refusals(names), |reason| AccessText::RequestRefused { app, reason }.to_string()),
        variants!(AuthOptionError { Blocked: SecretsUnsupported; } except WrongType),
        variants!(PolicyError {
            Blocked: InvalidApplication { entry: entry() }, InvalidAssignment { entry: entry() },
                ReservedUser { entry: entry() }, DuplicateUser { entry: entry() };
        } except WrongType),
    ]
    .concat()
}

fn refusals(names: &Names) -> Texts {
    let text = || names.value.clone();
    [
        variants!(AdmissionError {
            Blocked: NotPem, CertificateTooLarge, CaCertificate, InvalidCommonName, TooManyUsers,
                Unverifiable(tls::make::inspect("").unwrap_err()),
                UserExists { name: text() }, NameTaken { name: text() }, TooManyNames, InvalidPolicy, MissingPrefix,
                InvalidPrefix { bytes_max: 1024 }, PrefixTaken { prefix: text() }, WellKnownPrefix { prefix: text() },
                PrefixOfExistingUser { prefix: text() }, PrefixExposed { prefix: text() },
                TooManyPrefixes { count_max: 64 };
        } except Unreadable),
        variants!(UnreadableCertificate { Blocked: Undecryptable, SecretNotGranted; }),
        variants!(DatabagError { Blocked: NotAList, TooManyRequests { count: 100 }, InvalidIdOrSalt; }),
    ]
    .concat()
}

fn backups(names: &Names) -> Texts {
    let (endpoint, given) = ("azure-credentials", || names.value.clone());
    let file = FileError::of("write", &names.path)(io::ErrorKind::Other.into());
    let settings =
        variants!(SettingError { Blocked: ControlCharacter, AzureEndpoint, GcsKey, S3CaChain; });
    let recipients =
        variants!(RecipientsError { Blocked: Empty, InvalidKey, TooMany, MixedKinds; });
    let longest = |texts: &Texts| texts.iter().map(|(_, text)| text.len()).max();
    assert_eq!(longest(&settings), Some(SettingError::GcsKey.to_string().len()));
    assert_eq!(longest(&recipients), Some(RecipientsError::MixedKinds.to_string().len()));
    let _is_exhaustive = variants!(BackupText { Blocked: Failing { problem: "" }; });
    [
        variants!(BackupError {
            Waiting: Incomplete { key: "storage-account", endpoint };
            Blocked: File(file), DirectoryAndRelation { endpoint }, TwoRelations { first: endpoint, second: "gcs-credentials" },
                UnreadableSecret { endpoint }, InvalidSetting { endpoint: "gcs-credentials", error: SettingError::GcsKey };
        } except LacksLastBackup, InvalidOption, Quoratectl, Restore, Hook),
        variants!(BackupOptionError {
            Blocked: KeepOutOfRange { keep: i64::MIN, keep_max: 1000 },
                InvalidInterval { name: "backup-incremental-interval".to_owned(), given: given() },
                InvalidDirectory { given: given() }, MissingDirectory { given: given() }, UnusableUserSecret, InvalidUser,
                InvalidRecipients(RecipientsError::MixedKinds), UnusableIdentitySecret;
        } except WrongType),
        wrapped(backup_failures(names), |problem| BackupText::Failing { problem }.to_string()),
    ]
    .concat()
}

fn backup_failures(names: &Names) -> Texts {
    let service = format!("quorate-backup-{}.service", names.unit.member_name());
    let mut texts = variants!(ScheduleError {
        Blocked: MissingRecipients, Overdue { revision: 1000, waited_min: 100, service };
    });
    let time_max = Duration::from_secs(20);
    for kind in [
        FailureKind::Denied,
        FailureKind::Store,
        FailureKind::Credentials,
        FailureKind::Key,
        FailureKind::Other,
    ] {
        for store in [names.path.display().to_string(), "s3://bucket".to_owned()] {
            let failure = ReportedFailure {
                kind,
                cause: names.foreign.clone(),
                message: names.foreign.clone(),
            };
            texts.extend(variants!(QuoratectlError {
                Blocked: Command(CommandError::TimedOut { program: "quoratectl".to_owned(), time_max }),
                    StoreTimedOut { store: store.clone(), time_max }, Reported { failure, store, is_restore: false },
                    Unreported { reason: names.foreign.clone() },
                    InvalidOutput(serde::de::Error::custom(&names.foreign));
            } except Damaged));
        }
    }
    texts
}

fn wrapped(texts: Texts, wrap: impl Fn(&str) -> String) -> Texts {
    texts.into_iter().map(|(status, text)| (status, wrap(&text))).collect()
}
