import java.util.List;
import java.util.Map;
import org.openapitools.client.ApiClient;
import org.openapitools.client.ApiException;
import org.openapitools.client.api.CatalogueApi;
import org.openapitools.client.api.StockApi;
import org.openapitools.client.model.*;

/** Creates, changes and sells a product with the Java client of OpenAPI Generator. */
public class Shop {
    public static void main(String[] arguments) throws ApiException {
        var client = new ApiClient().setBasePath(System.getenv("BASE"));
        client.setBearerToken(System.getenv("KEY"));
        var catalogue = new CatalogueApi(client);
        var stock = new StockApi(client);

        var tent = new ProductInput().sku("TENT-1").name("Tent").category("camping").status(Status.STATUS_ACTIVE)
                .price(new PriceInput().amount(14900L).currency("EUR"))
                .attributes(Map.of("sleeping places", 2, "kg", 2.5, "vented", true, "poles", List.of("long", 1)));
        var created = catalogue.createProductWithHttpInfo(tent, null);
        var product = created.getData();
        System.out.println("created " + product.getSku());
        System.out.println("listed " + list(catalogue, null).size());

        var patch = new ProductPatch().price(new PricePatch().amount(12900L)).putAttributesItem("colour", "moss");
        var price = catalogue.updateProduct(product.getId(), created.getHeaders().get("etag").get(0), patch).getPrice();
        System.out.println("patched " + price.getAmount() + " " + price.getCurrency());

        for (var colour : List.of("moss", "red")) {
            System.out.println("filtered " + list(catalogue, List.of("sleeping places:2", "colour:" + colour)).size());
        }

        stock.adjustStock(product.getSku(), new Adjustment().delta(5L), null, null);
        var line = new Line().sku(product.getSku()).quantity(2L);
        var held = stock.createReservation(new ReservationInput().addLinesItem(line), null);
        System.out.println("reserved " + held.getState());
        System.out.println("sold " + stock.commitReservation(held.getId(), null, null).getState());
    }

    private static List<Product> list(CatalogueApi catalogue, List<String> attributes) throws ApiException {
        return catalogue.listProducts(null, null, null, null, null, null, attributes, null).getItems();
    }
}
