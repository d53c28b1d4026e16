//! The conversation of the matrix (see ../../../README.md), with the crate zookeeper-client.

use std::time::Duration;
use std::{env, fs, io};

use futures::future::try_join_all;
use zookeeper_client::{
    Acls, Client, CreateMode, CreateOptions, Error, EventType, LockPrefix, MultiWriteError,
    OneshotWatcher, SaslOptions, SessionState, TlsOptions,
};

type Outcome<T = ()> = Result<T, Box<dyn std::error::Error>>;

const PERSISTENT: CreateOptions<'static> = CreateMode::Persistent.with_acls(Acls::anyone_all());

#[tokio::main(flavor = "current_thread")]
async fn main() -> Outcome {
    println!("ready");
    let mut step = next_step().await?;
    let zk = open_session().await?;
    let session_id = zk.session_id();
    let mut change_while_away = None;

    while step != "close" {
        match step.as_str() {
            "connect" => expect_value(&zk, &home(""), b"home").await?,
            "watches" => watches(&zk).await?,
            "pipeline" => pipeline(&zk).await?,
            "large-values" => large_values(&zk).await?,
            "multi" => multi(&zk).await?,
            "set-watch" => {
                change_while_away = Some(zk.get_and_watch_data(&home("/watched")).await?.2);
            }
            "reconnection" => {
                reconnection(&zk, change_while_away.take().ok_or("no watch is set")?).await?;
                assert_eq!(zk.session_id(), session_id);
            }
            "lock" => lock(&zk).await?,
            "read-only" => read_only(&zk).await?,
            _ => return Err(format!("there is no step {step}").into()),
        }
        println!("ok {step}");
        step = next_step().await?;
    }

    // The library closes a session when its last client is dropped.
    let mut states = zk.state_watcher();
    drop(zk);
    while states.changed().await != SessionState::Closed {}
    println!("ok close");
    Ok(())
}

async fn watches(zk: &Client) -> Outcome {
    let path = home("/watched");
    let (_, creation) = zk.list_and_watch_children(&home("")).await?;
    zk.create(&path, b"first", &PERSISTENT).await?;
    expect_event(creation, EventType::NodeChildrenChanged, &home("")).await;

    for _ in 0..10 {
        let (_, _, change) = zk.get_and_watch_data(&path).await?;
        zk.set_data(&path, b"again", None).await?;
        expect_event(change, EventType::NodeDataChanged, &path).await;
    }
    Ok(())
}

async fn pipeline(zk: &Client) -> Outcome {
    let path = home("/pipeline");
    zk.create(&path, b"", &PERSISTENT).await?;

    // The library sends a request when it is called, and not only when it is awaited.
    let values: Vec<String> = (0..200).map(|number| number.to_string()).collect();
    let calls: Vec<_> = values
        .iter()
        .map(|value| (zk.set_data(&path, value.as_bytes(), None), zk.get_data(&path)))
        .collect();

    for (value, (write, read)) in values.iter().zip(calls) {
        write.await?;
        assert_eq!(read.await?.0, value.as_bytes());
    }
    Ok(())
}

async fn large_values(zk: &Client) -> Outcome {
    let path = home("/large");
    let value = large_value();
    zk.create(&path, &value, &PERSISTENT).await?;
    try_join_all((0..3).map(|_| expect_value(zk, &path, &value))).await?;
    Ok(())
}

async fn multi(zk: &Client) -> Outcome {
    let path = home("/multi");
    let mut accepted = zk.new_multi_writer();
    accepted.add_create(&path, b"created", &PERSISTENT)?;
    accepted.add_set_data(&path, b"set", Some(0))?;
    accepted.commit().await?;

    let mut refused = zk.new_multi_writer();
    refused.add_delete(&path, None)?;
    refused.add_check_version(&home(""), 7)?;
    let expected = MultiWriteError::OperationFailed { index: 1, source: Error::BadVersion };
    assert_eq!(refused.commit().await.err(), Some(expected));
    expect_value(zk, &path, b"set").await
}

async fn reconnection(zk: &Client, change: OneshotWatcher) -> Outcome {
    let path = home("/watched");
    expect_event(change, EventType::NodeDataChanged, &path).await;
    expect_value(zk, &path, b"changed").await
}

async fn lock(zk: &Client) -> Outcome {
    let path = home("/lock");
    let prefix = || LockPrefix::new_curator(&path, "lock-");
    zk.create(&path, b"", &PERSISTENT).await?;
    let rival = open_session().await?;
    let held = zk.lock(prefix()?, b"", Acls::anyone_all()).await?;

    let (_, queued) = zk.list_and_watch_children(&path).await?;
    let mut wanted = Box::pin(rival.lock(prefix()?, b"", Acls::anyone_all()));
    tokio::select! {
        _ = &mut wanted => return Err("the rival did not wait for the lock".into()),
        _ = queued.changed() => drop(held),
    }
    wanted.await?;
    Ok(())
}

async fn read_only(zk: &Client) -> Outcome {
    assert_eq!(zk.state(), SessionState::ConnectedReadOnly);
    assert_eq!(zk.set_data(&home(""), b"refused", None).await.err(), Some(Error::NotReadOnly));
    expect_value(zk, &home(""), b"home").await?;
    expect_value(zk, &home("/large"), &large_value()).await
}

async fn open_session() -> Outcome<Client> {
    let is_on = |variable| env::var(variable).is_ok_and(|value| value == "yes");
    let secrets = env::var("MATRIX_SECRETS")?;
    let secret = |file| fs::read_to_string(format!("{secrets}/{file}"));

    let mut connector = Client::connector()
        .with_session_timeout(Duration::from_secs(30))
        .with_readonly(is_on("MATRIX_READ_ONLY"));
    if is_on("MATRIX_TLS") {
        let tls = TlsOptions::new()
            .with_pem_ca(&secret("authority.pem")?)?
            .with_pem_identity(&secret("client.crt")?, &secret("client.key")?)?;
        connector = connector.with_tls(tls);
    }
    if is_on("MATRIX_SASL") {
        connector = connector.with_sasl(SaslOptions::digest_md5("bob", "secret"));
    }

    let scheme = if is_on("MATRIX_TLS") { "tcp+tls" } else { "tcp" };
    Ok(connector.connect(&format!("{scheme}://{}", env::var("MATRIX_SERVER")?)).await?)
}

/// Reads on another thread, so that the session goes on meanwhile.
async fn next_step() -> Outcome<String> {
    let line = tokio::task::spawn_blocking(|| io::stdin().lines().next()).await?;
    Ok(line.ok_or("the input has ended")??)
}

fn home(suffix: &str) -> String {
    env::var("MATRIX_HOME").expect("MATRIX_HOME is not set") + suffix
}

fn large_value() -> Vec<u8> {
    b"0123456789".repeat(100_000)
}

async fn expect_value(zk: &Client, path: &str, expected: &[u8]) -> Outcome {
    assert!(zk.get_data(path).await?.0 == expected, "{path} has a wrong value");
    Ok(())
}

async fn expect_event(watcher: OneshotWatcher, event_type: EventType, path: &str) {
    let event = watcher.changed().await;
    assert_eq!((event.event_type, event.path.as_str()), (event_type, path));
}
