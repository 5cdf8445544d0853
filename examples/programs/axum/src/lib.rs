//! A ticket shop and its client. Nothing here knows about splitbrain.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use axum::{Router, routing::post};

/// Serves `POST /buy`, whose body is an order id, and answers with the number of tickets sold.
/// Unless `deduplicates` is set, a repeated order buys another ticket.
pub async fn serve(address: &str, deduplicates: bool) -> std::io::Result<()> {
    let state = Arc::new(Mutex::new((BTreeSet::new(), 0)));
    let buy = async move |order: String| {
        let (orders, sold) = &mut *state.lock().unwrap();
        if orders.insert(order.clone()) || !deduplicates {
            *sold += 1;
            eprintln!("sold a ticket for order {order}");
        }
        sold.to_string()
    };
    let listener = tokio::net::TcpListener::bind(address).await?;
    axum::serve(listener, Router::new().route("/buy", post(buy))).await
}

/// Buys a ticket, and retries until the shop answers. Returns the number of tickets sold.
pub async fn buy(client: &reqwest::Client, url: &str, order: u32) -> u32 {
    loop {
        let request = client.post(url).body(order.to_string()).timeout(Duration::from_secs(1));
        match async { request.send().await?.text().await }.await {
            Ok(sold) => return sold.parse().expect("a number"),
            Err(error) if error.is_timeout() => {}
            Err(_) => tokio::time::sleep(Duration::from_millis(200)).await,
        }
    }
}
