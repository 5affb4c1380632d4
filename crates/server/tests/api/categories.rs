use serde_json::Value;
use stanchion_web::auth::Scope;

use crate::world::{Fetch as _, World};

#[tokio::test]
async fn the_first_product_creates_its_category() {
    let world = World::start().await;
    // Callers that write always get current lists.
    let writer = world.key(&[Scope::CatalogWrite]).await;
    let list = || async {
        let response = world.get_as(&writer, "/v1/categories");
        response.read_json().await["items"].clone()
    };
    assert_eq!(list().await, Value::Array(Vec::new()));
    world.product(&writer, "A", "active").await;
    assert_eq!(list().await[0]["name"], "lamps");
}
